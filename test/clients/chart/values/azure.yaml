# Blobs in Azure through workload identity, and backups in another account with a SAS.
registry:
  serviceAccount: {azureClientId: 00000000-0000-4000-8000-000000000001}
  settings: {azureRedirect: 20m}
blobs:
  type: azure
  azure: {account: images, container: registry, prefix: /eu/, diskCache: 20GiB}
backup:
  enabled: true
  azure:
    account: vault
    container: registry
    endpoint: https://vault.blob.core.chinacloudapi.cn
    existingSecret: my-backups
    existingSecretKey: token
    existingSecretType: sas
