# Three Quorla nodes on one machine. docs/guides/run-on-kubernetes.md explains this file.
#   docker compose run --rm create       # once; prints the administrator's token
#   docker compose up --detach --wait
#   docker compose exec n1 quorla job run -- hostname
name: quorla

x-container: &container
  image: ${QUORLA_IMAGE:-localhost/quorla:0.5.0}
  cap_drop: [ALL]
  cap_add: [CHOWN, DAC_OVERRIDE, FOWNER, KILL, SETGID, SETUID]
  security_opt: ["no-new-privileges:true"]

# Every key of cluster.toml can be set here. To serve routes, set QUORLA__GATEWAY__BIND, and publish that port. Routes with
# tokens also need a certificate, or QUORLA__GATEWAY__TLS_ENDS_AT: proxy if a proxy ends TLS or the port is only on 127.0.0.1.
x-environment: &environment
  QUORLA__NODE__BIND: 0.0.0.0:7710
  QUORLA__CLUSTER__SEEDS: n1:7710,n2:7710,n3:7710
  QUORLA__CLUSTER__TOKEN_ADDRESSES: n1:7710,n2:7710,n3:7710
  QUORLA__RESOURCES__RUN_AS_DEFAULT: nobody
  # For the profile of `quorla login`, so that it outlasts the container.
  XDG_STATE_HOME: /var/lib/quorla/state

x-node: &node
  <<: *container
  command: [node, start]
  restart: unless-stopped
  # 30 seconds more than node.stop_deadline.
  stop_grace_period: 60s
  healthcheck:
    test: [CMD, curl, --fail, --silent, --noproxy, "*", "http://127.0.0.1:7711/readyz"]
    interval: 5s
    start_period: 60s

services:
  n1:
    <<: *node
    hostname: n1
    environment: { <<: *environment, QUORLA__NODE__ADVERTISE: "n1:7710" }
    volumes: ["n1:/var/lib/quorla"]
    ports: ["127.0.0.1:7710:7710/udp"]
  n2:
    <<: *node
    hostname: n2
    environment: { <<: *environment, QUORLA__NODE__ADVERTISE: "n2:7710", QUORLA_JOIN: /var/lib/quorla/join.token }
    volumes: ["n2:/var/lib/quorla"]
    ports: ["127.0.0.1:7720:7710/udp"]
  n3:
    <<: *node
    hostname: n3
    environment: { <<: *environment, QUORLA__NODE__ADVERTISE: "n3:7710", QUORLA_JOIN: /var/lib/quorla/join.token }
    volumes: ["n3:/var/lib/quorla"]
    ports: ["127.0.0.1:7730:7710/udp"]

  # Only this creates a cluster (R25); `up` does not start it. It runs n1 for a moment, to get tokens for the others.
  create:
    <<: *container
    profiles: [create]
    hostname: n1
    environment: { <<: *environment, QUORLA__NODE__ADVERTISE: "n1:7710", QUORLA__LOG__FILTER: error }
    volumes: ["n1:/var/lib/quorla", "n2:/mnt/n2", "n3:/mnt/n3"]
    entrypoint: [bash, -ec]
    command:
      - |
        umask 077
        for name in n2 n3; do
          [ ! -e "/mnt/$$name/keys" ] || { echo "nothing was created: $$name belongs to a cluster" >&2; exit 1; }
        done
        token=$$(quorla cluster init -o id < /dev/null)
        echo "$$token"
        (umask 022; exec quorla node start) &
        quorla login - <<< "$$token"
        for name in n2 n3; do
          quorla cluster join-token --name "$$name" --expires 7d -o id > "/mnt/$$name/join.token"
        done
        kill $$!
        wait $$!

volumes:
  n1:
  n2:
  n3:
