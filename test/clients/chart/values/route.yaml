registry:
  trustedProxies: [10.1.0.0/24]
  persistence: {existingClaim: my-data}
  extraVolumes: [{name: feed, configMap: {name: my-feed}}]
  extraVolumeMounts: [{name: feed, mountPath: /feed}]
  settings: {deploymentName: staging, advisoryFeed: /feed, advisoryOptIn: [Wolfi, Chainguard]}
expose:
  type: route
  host: registry.example.com
  route:
    parentRefs: [{name: my-gateway}]
