# docs/reference/containers.md explains the chart. Unknown keys are refused.

# Runs the job that creates a new cluster. Set it for the first installation only: --set createCluster=true
createCluster: false
# An upgrade is refused if it must replace a voter that the majority depends on. This allows it:
# docs/reference/containers.md, "Upgrade".
skipVoterCheck: false

image:
  # `make image` builds it. The chart of a release has the image of that release here.
  repository: ""
  # Default: the version of the chart.
  tag: ""
  pullPolicy: IfNotPresent
  pullSecrets: []

clusterDomain: cluster.local
# Set this if the first address of a pod is an IPv6 address.
ipv6: false
# Gives each node the label `zone`, from its pod's label topology.kubernetes.io/zone. Kubernetes sets that from 1.35 on.
zones: false

# The settings of all nodes. `voters` and each pool can replace any of them; `config` is replaced key by key.
nodes:
  # Sections and keys of cluster.toml, such as {retention: {hot: 30d}}.
  config: {}
  # How long running jobs may continue when their pod is deleted. Open requests of the gateway get the same time.
  stopDeadlineSeconds: 30
  # A node offers these limits to jobs. Without limits, it offers the whole machine.
  resources:
    requests: { cpu: "1", memory: 2Gi }
    limits: { cpu: "2", memory: 2Gi }
  # The node is root, so that jobs run as other users and can't read its keys. Limits of single jobs, sandboxes, and jobs
  # of other teams than `default` need `privileged: true`.
  privileged: false
  # Further parts of the pod, in the form of Kubernetes.
  env: []
  envFrom: []
  volumes: []
  volumeMounts: []
  nodeSelector: {}
  tolerations: []
  affinity: {}
  podAnnotations: {}
  priorityClassName: ""
  runtimeClassName: ""
  serviceAccountName: ""

# The nodes that store the ledger: a StatefulSet. They run jobs only if no pool has nodes, or if their own
# config.resources.slots says so.
voters:
  # 1, 3 or 5.
  replicas: 3
  storage:
    size: 20Gi
    # Default: that of the Kubernetes cluster. Use block storage or local disks, not NFS.
    className: ""

# The nodes that only run jobs: a Deployment for each pool. `workers: null` removes this one.
pools:
  workers:
    # With null, an autoscaler sets the number.
    replicas: 2
    # Labels for the constraints of jobs. The pool's token fixes them when it is created.
    labels: {}

# A Service in front of the voters. It has UDP port 7710 for the command line and Rust programs.
service:
  type: ClusterIP
  annotations: {}
  # A Secret of the type kubernetes.io/tls. It adds port 7711, with the HTTP API and the console.
  httpTlsSecret: ""
  # Adds port 7780, with the routes of Quorla's services, as plain HTTP. Put an Ingress with TLS in front of it.
  gateway: false
  # A further Service for a single port, for load balancers: `quic`, `https` or `gateway`. Each can have `annotations`,
  # another `port`, and further parts of its `spec`, such as {type: LoadBalancer}. See values-gke.yaml and values-eks.yaml.
  separate: {}

# Further objects to install, in the form of Kubernetes.
extraObjects: []

# For the Prometheus Operator.
serviceMonitor:
  enabled: false
  labels: {}
  interval: 30s
