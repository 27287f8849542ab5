registry: {enabled: false}
reporter:
  enabled: true
  url: https://registry.example.com
  loginSecret: my-robot
outbound:
  caBundle: {configMap: my-cas}
