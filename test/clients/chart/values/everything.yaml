registry: {replicas: 3}
expose:
  type: ingress
  proxyNamespace: proxies
  host: registry.example.com
  tls:
    certManager: {issuer: my-issuer}
store: {type: kv}
blobs:
  type: s3
  s3: {bucket: images, accessKey: id, secretKey: secret}
kv: {enabled: true}
p2p: {enabled: true, supernode: {settings: {preheatManagesNodes: true}}, agent: {contentStore: /var/lib/containerd/io.containerd.content.v1.content, runtimeSocket: /run/containerd/containerd.sock}}
reporter: {enabled: true}
outbound:
  caBundle: {configMap: my-cas}
  httpsProxy: http://proxy.example.com:3128
  noProxy: [example.com]
metrics:
  serviceMonitor: {enabled: true}
  prometheusRule: {enabled: true}
  dashboard: {enabled: true}
configuration: {document: "projects: []"}
