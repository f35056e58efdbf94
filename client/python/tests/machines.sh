# For pages of the manual that start nodes themselves: lets one shell act as several machines, all on loopback.

declare -A ports
machines=$TMPDIR/machines

# on NAME: later commands run on this machine. Its name, directory and addresses override those in a cluster.toml.
on() {
    : "${ports[$1]:=$(python3 -c 'import socket as s; u = s.socket(type=s.SOCK_DGRAM); u.bind(("127.0.0.1", 0)); print(u.getsockname()[1])')}"
    export QUORLA__NODE__NAME=$1 QUORLA__NODE__DATA_DIR=$machines/$1/data QUORLA__HTTP__BIND=127.0.0.1:0
    export QUORLA__NODE__BIND=127.0.0.1:${ports[$1]} QUORLA__NODE__ADVERTISE=127.0.0.1:${ports[$1]}
    export QUORLA__CLUSTER__SEEDS=${QUORLA__CLUSTER__SEEDS:-$QUORLA__NODE__BIND} QUORLA__RESOURCES__SLOTS=8
    # Jobs use the programs and the private directories of the tests.
    export QUORLA__RESOURCES__RUN_AS_DEFAULT=
}

# start: starts this machine's node, as its service would.
start() {
    quorla node start --config cluster.toml >> "$TMPDIR/background.log" 2>&1 &
}

# stop: stops all nodes that this shell has started.
stop() {
    kill -QUIT $(jobs -p)
    wait
}

# create: starts a cluster with the one node n1, and logs in to it.
create() {
    on n1
    touch cluster.toml
    quorla cluster init --config cluster.toml > "$TMPDIR/admin.token" && start && quorla login "$TMPDIR/admin.token" --timeout 60s
}
