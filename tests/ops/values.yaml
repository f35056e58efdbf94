# Turns on every part of the chart.
image: { repository: quorla }
zones: true
nodes:
  config:
    disk: { low_bytes: 1GiB, critical_bytes: 512MiB, ballast: 0B }
    resources: { slots: 4, team_separation: partial }
    node: { labels: { floor: 7 } }
  env: [{ name: QUORLA__LOG__FILTER, value: "info,openraft=error" }]
  podAnnotations: { example.com/owner: jobs }
  tolerations: [{ key: dedicated, operator: Exists }]
voters:
  config:
    resources: { slots: 4 }
    node: { labels: { rack: a, example.com/note: 'a "b" $(POD_IP)' } }
  storage: { className: fast }
pools:
  workers:
    labels: { disk: ssd }
    stopDeadlineSeconds: 20
service:
  httpTlsSecret: https
  gateway: true
  separate:
    quic: { spec: { type: LoadBalancer } }
    gateway: { port: 80, annotations: { example.com/owner: jobs } }
extraObjects: [{ apiVersion: v1, kind: ConfigMap, metadata: { name: extra } }]
serviceMonitor:
  enabled: true
  labels: { release: prometheus }
