# Text that YAML, Helm or Kubernetes could take for something else.
image: {tag: 20260131}
registry:
  adminPassword: 87654321
  settings: {advisoryFeed: off, connectionsMax: 1000, sparseIndexes: true}
  extraEnv: [{name: UV_THREADPOOL_SIZE, value: 8}]
  podAnnotations: {prometheus.io/scrape: true}
  podLabels: {team: 12345678}
  nodeSelector: {registry: true}
blobs:
  type: s3
  s3:
    bucket: 123456789012
    prefix: 2026
    region: "no"
    accessKey: 123456789012
    secretKey: 'a: "b" #c {{ d }} $(E) é'
