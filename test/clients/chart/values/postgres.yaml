registry:
  replicas: 2
store:
  type: external
  external:
    url: postgres://sampan@db:5432/registry?schema=eu
    existingSecret: my-database
    caSecret: my-database-ca
blobs:
  type: s3
  s3: {bucket: images, existingSecret: my-s3, diskCache: 20GiB}
