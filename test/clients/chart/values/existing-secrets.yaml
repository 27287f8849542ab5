image:
  pullSecrets: [my-pull, {name: my-other-pull}]
registry:
  replicas: 2
  existingSecret: my-admin
  serviceAccount: {existingName: my-account}
expose:
  type: loadBalancer
  tls: {existingSecret: my-tls}
  service: {loadBalancerSourceRanges: [192.0.2.0/24]}
store:
  type: external
  external: {url: "tikv://pd-0:2379,pd-1:2379", caSecret: my-store, clientSecret: my-store}
blobs:
  type: s3
  s3: {bucket: images, endpoint: "https://s3.example.com", existingSecret: my-s3, kmsKeyId: alias/images}
outbound:
  caBundle: {secret: my-cas}
  existingSecret: my-proxy
masterKey: {existingSecret: my-master-key}
backup:
  enabled: true
  schedule: "30 2 * * *"
  keep: 14
  passphrase: {existingSecret: my-backup-passphrase}
  s3: {bucket: backups, prefix: sampan, endpoint: "https://s3.example.com", existingSecret: my-backup-s3, encryption: sse-s3}
