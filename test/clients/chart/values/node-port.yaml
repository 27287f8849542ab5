expose:
  type: nodePort
  host: 192.0.2.7
  service: {nodePort: 30443}
  tls:
    certManager: {issuer: my-issuer}
reporter: {enabled: true}
registry:
  persistence: {storageClass: "-"}
