// Values that the chart must refuse, as arguments of --set, each with a part of its error.

const s3 = "blobs.type=s3,blobs.s3.bucket=b";
const azure = "blobs.type=azure,blobs.azure.account=acct,blobs.azure.container=images";
const azureKey = `${azure},blobs.azure.existingSecret=s`;
const azureBackup =
  "backup.azure.account=acct,backup.azure.container=images,backup.azure.existingSecret=s";
const external = "store.type=external,store.external.url=tikv://pd:2379";
const route = "expose.type=route,expose.host=r.test";

export const refusals: readonly (readonly [values: string, says: RegExp])[] = [
  ["image.repository=", /image.repository is not set/],
  ["image.repository=r.test/sampan:1,image.tag=2", /includes a tag/],
  ["image.repository=https://r.test/sampan", /remove the scheme/],
  ["image.architectures={x64}", /architectures/],
  ["registry.enabled=false", /nothing to install/],
  ["registry.replica=2", /replica/],
  ["registry.replicas=null", /replicas/],
  [`registry.replicas=2,${s3}`, /cannot share the embedded store/],
  [`registry.replicas=2,${external}`, /cannot share blobs on a volume/],
  [`registry.persistence.existingClaim=c,${s3},${external}`, /existingClaim has no effect/],
  [`registry.settings.store=embedded,${s3},${external}`, /settings.store is set by the chart/],
  ["registry.settings.s3SecretKey=x", /s3SecretKey is set by the chart/],
  ["registry.extraEnv[0].name=SAMPAN_DATA", /extraEnv sets SAMPAN_DATA/],
  ["registry.adminPassword=short", /adminPassword/],
  ["registry.adminPassword=long-enough,registry.existingSecret=s", /set only one/],
  ["registry.externalUrl=r.test", /externalUrl/],
  ["configuration.prune=true", /set configuration.document/],
  ["configuration.document=a,registry.enabled=false,kv.enabled=true", /set registry.enabled/],
  ["configuration.document=a,expose.tls.existingSecret=s", /set configuration.url/],
  ["store.type=kv", /set kv.enabled/],
  ["kv.enabled=true,kv.store.replicas=2", /less than kv.regionReplicas/],
  ["kv.enabled=true,kv.pd.settings.tlsCa=", /kv.pd.settings.tlsCa is set by the chart/],
  ["kv.enabled=true,kv.store.settings.stores=2", /kv.store.settings.stores is set by the chart/],
  ["store.type=external", /set store.external.url/],
  ["store.external.url=tikv://pd:2379", /set store.type to external/],
  [`${external},store.external.clientSecret=s`, /set store.external.caSecret/],
  [`${external},store.external.existingSecret=s`, /no effect on TiKV/],
  ["store.type=external,store.external.url=postgres://u:p@db/registry", /contains a password/],
  ["blobs.type=s3", /set blobs.s3.bucket/],
  ["blobs.s3.diskCache=20GiB", /diskCache has no effect/],
  ["blobs.s3.bucket=b", /set blobs.type to s3/],
  [`${s3},blobs.s3.accessKey=k`, /needs both keys/],
  ["blobs.s3.encryption=sse-s3", /kmsKeyId have no effect/],
  [`${s3},blobs.s3.encryption=sse-s3,blobs.s3.kmsKeyId=k`, /set blobs.s3.encryption to sse-kms/],
  ["blobs.type=azure", /set blobs.azure.account and/],
  [azure, /Azure needs credentials/],
  ["blobs.azure.container=images", /set blobs.type to azure/],
  [azureBackup, /set backup.enabled/],
  [`${azureKey},${azureBackup},backup.enabled=true`, /overlaps the blobs/],
  ["backup.enabled=true", /set backup.s3.bucket/],
  ["backup.s3.bucket=b", /set backup.enabled/],
  [`${s3},backup.enabled=true,backup.s3.bucket=b,backup.s3.prefix=p`, /overlaps the blobs/],
  ["registry.settings.backupPassphrase=x", /backupPassphrase is set by the chart/],
  ["expose.proxyNamespace=proxies", /would block all clients/],
  ["expose.type=ingress", /set expose.host/],
  ["expose.service.nodePort=30000", /set expose.type to nodePort/],
  [route, /name a Gateway/],
  [`${route},expose.route.parentRefs[0].name=g,expose.tls.existingSecret=s`, /Gateway's listener/],
  ["outbound.httpsProxy=http://me:secret@proxy.test", /set outbound.existingSecret/],
  ["p2p.enabled=true,p2p.supernode.replicas=0", /replicas/],
  ["p2p.enabled=true,p2p.agent.settings.listen=:80", /listen of the agent is set by the chart/],
];
