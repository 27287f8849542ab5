// The settings of the registry and the supernode. Flags, variable names, help, the reference
// (docs/reference/configuration.md) and the type `Config` are derived from this table.

import { parseSecret } from "@sampan/env/parse";
import { feedLocation, optInEcosystems } from "./advisory-feed.ts";
import { type AzureVariables, azureSettings, backupAzureSettings } from "./azure-settings.ts";
import {
  backupPassphraseSettings,
  backupS3Settings,
  backupScheduleSettings,
} from "./backup-settings.ts";
import { blobLocation, region, takeOverCode } from "./blob-location.ts";
import {
  address,
  choice,
  count,
  directory,
  duration,
  durationOrOff,
  file,
  hostOrNetwork,
  httpUrl,
  type Kind,
  line,
  listOf,
  networks,
  orAny,
  orAuto,
  orOff,
  registries,
  secret,
  size,
  toggle,
} from "./kind.ts";
import { logSettings } from "./log-settings.ts";
import { masterKeyId } from "./master-key-file.ts";
import { originSettings } from "./origin-settings.ts";
import { encryptionMode, kmsKeyId } from "./s3-encryption.ts";
import { sharedToken } from "./shared-token.ts";
import { storeLocation } from "./store-location.ts";
import { type ConfigOf, optional, setting } from "./table.ts";
import { upstreams } from "./upstreams.ts";

/** Version 0.1.0 hashed the value unchanged. The stored hash is left alone, since scripts may use it. */
const adminPassword: Kind<string> = {
  ...secret({ min: 8, max: 128 }),
  warn(text) {
    const parsed = parseSecret(text);
    if (!parsed.ok || parsed.value === text) return null;
    return (
      "has a trailing newline or a BOM, which is not used as part of the password; if version " +
      "0.1.0 created this registry with that value, the stored password still contains it: " +
      "stop the server and run sampan user reset-password admin"
    );
  },
};

export const settings = {
  data: optional(directory, {
    absent:
      "`data` in a clone of the repository, else `$XDG_DATA_HOME/sampan` (`~/.local/share/sampan`)",
    description: "Data directory. Only one process can use it at a time.",
  }),
  listen: setting(address, {
    default: "127.0.0.1:8080",
    description:
      "Address to serve the registry on. It serves `/v2/`, `/api/v2.0/` and `/service/token`. " +
      "Port 0 picks a free port.",
  }),
  adminListen: setting(orOff(address), {
    default: "127.0.0.1:8081",
    description:
      "Address for metrics and health checks. It serves `/metrics`, `/healthz`, `/readyz` and " +
      "`/debug` without authentication. `off` disables it.",
  }),
  insecureListen: setting(toggle, {
    default: "false",
    description:
      "Treat the network as trusted. Allows a non-loopback admin address and turns off the " +
      "warning about plain HTTP, for example behind a TLS proxy.",
  }),
  externalUrl: optional(httpUrl, {
    absent: "taken from a trusted proxy's headers, else from the `Host` header",
    description:
      "Public URL of the registry. Used in token realms and `Location` headers. Required behind " +
      "a proxy that is not in `trustedProxies` or sends no forwarding headers. After a change of " +
      "its host, run `sampan store connect`, because a staging copy looks the same.",
  }),
  trustedProxies: setting(networks, {
    default: "127.0.0.0/8, ::1",
    description:
      "Proxies whose forwarding headers are trusted. The headers (`X-Forwarded-Proto`, `-Host` " +
      "and `-For`, else `Forwarded`) determine the registry's public URL and the client address " +
      "for login rate limits. A listed proxy must overwrite or append to the headers that its " +
      "clients send.",
  }),
  proxyHops: optional(count({ min: 1, max: 16 }), {
    absent: "no limit",
    description:
      "Number of proxies in front of the registry. Set it if clients have addresses in " +
      "`trustedProxies` too, as pods do, so that the addresses that they claim are ignored.",
  }),
  webhookAllow: setting(networks, {
    default: "none",
    description:
      "Networks that webhooks may reach besides public addresses. Every project administrator " +
      "can then make the registry send requests there, so list only the receivers.",
  }),
  tlsCertificate: optional(file, {
    absent: "plain HTTP",
    description:
      "Server certificate for HTTPS. A PEM file with the certificate first, then any " +
      "intermediates. Reloaded when it changes and on SIGHUP; if the new pair is invalid, the " +
      "error is logged and the old pair stays in use.",
  }),
  tlsKey: optional(file, {
    absent: "plain HTTP",
    description: "Private key of the server certificate. An unencrypted PEM file.",
  }),
  workers: setting(count({ min: 1, max: 64 }), {
    default: "1",
    description:
      "Number of processes that serve pulls. More than one needs a `store` that is not " +
      "embedded. The first process also handles all other requests and the background work. " +
      "The connection limits apply to each process.",
  }),
  connectionsMax: setting(count({ min: 1, max: 65_536 }), {
    default: "4096",
    description:
      "Maximum number of open connections to the registry. A further connection replaces the " +
      "one that has been idle for longest, or is closed if none is idle. Each can use 64 KiB of " +
      "memory and two file descriptors during a blob transfer.",
  }),
  connectionsPerClient: setting(count({ min: 1, max: 65_536 }), {
    default: "1024",
    description:
      "Maximum number of open connections per client address (per /64 for IPv6). Trusted " +
      "proxies are limited only by `connectionsMax`.",
  }),
  auth: setting(choice(["password", "none"]), {
    default: "password",
    description:
      "Authentication mode. `none` gives every client full access; it is meant for tests and " +
      "benchmarks and requires a loopback address.",
  }),
  adminPassword: optional(adminPassword, {
    absent: "generated and printed once",
    description: "Initial password of the user `admin`. Used only at the first start.",
    flag: false,
  }),
  adminPasswordFile: optional(file, {
    absent: "none",
    description: "File that contains the initial password of the user `admin`.",
  }),
  reporterToken: optional(sharedToken, {
    absent: "none",
    description:
      "Password with which the name `reporter` may report running images, and nothing else. " +
      "The Helm chart's reporter uses it in place of a robot.",
    flag: false,
  }),
  reporterTokenFile: optional(file, {
    absent: "none",
    description: "File that contains the reporter token. A change takes effect at once.",
  }),
  masterKeyFile: optional(file, {
    absent: "the keys are stored unencrypted",
    description:
      "File with the master key, which encrypts the stored keys. Earlier keys follow on further " +
      "lines. A change needs no restart. Once it is in use, the registry does not start without it.",
  }),
  masterKeyLost: optional(masterKeyId, {
    absent: "a missing master key stops the start",
    description:
      "Start without the master key that has this ID. All stored secrets become unreadable and " +
      "must be entered again. It needs a new key in `masterKeyFile`.",
  }),
  loginRecheck: setting(duration({ min: "1s", max: "1h" }), {
    default: "5m",
    description: "How long a user who was removed at the LDAP or OIDC provider can keep access.",
  }),
  uploadExpiry: setting(duration({ min: "1m", max: "30d" }), {
    default: "24h",
    description:
      "How long an idle upload is retained. It is deleted within ten minutes after that.",
  }),
  gcGrace: setting(duration({ min: "10s", max: "30d" }), {
    default: "2h",
    description:
      "Grace period for garbage collection. An unreferenced blob is deleted after this long, " +
      "unless a push references it again. A blob that was uploaded but never referenced stays " +
      "available for this long before its grace period starts. Must be longer than the longest " +
      "push.",
  }),
  trashRetention: optional(durationOrOff({ min: "1s", max: "365d" }), {
    absent: "7d",
    description:
      "How long deleted artifacts stay in the recycle bin. The system setting `trash_retention` " +
      "and a project's own period override it. A shorter period also applies to what is in the " +
      "bin, and `off` empties it.",
  }),
  sparseIndexes: setting(toggle, {
    default: "false",
    description:
      "Accept an image index even if some of its manifests are missing, such as those of other " +
      "platforms. The missing manifests cannot be pulled.",
  }),
  disconnected: setting(toggle, {
    default: "false",
    description:
      "Mark this installation as a copy, such as one for staging. It then replicates nothing, sends " +
      "no webhooks, makes no scheduled backups and deletes no blobs. The metadata store remembers " +
      "this until `sampan store connect`.",
  }),
  deploymentName: optional(line({ max: 256, allowed: "a name, such as production" }), {
    absent: "the machine's identity, outside containers",
    description:
      "Name of this deployment, such as `production`. A metadata store that last ran under another " +
      "name may be a copy, so it overwrites and deletes nothing elsewhere until `sampan store connect`. " +
      "Give all registries of one store the same name.",
  }),
  advisoryFeed: setting(orOff(feedLocation), {
    default: "https://osv-vulnerabilities.storage.googleapis.com",
    shortDefault: "OSV's public export",
    description:
      "Source of vulnerability advisories. A URL or a directory with the layout of OSV's export. " +
      "It is first read when an image is scanned, through `HTTPS_PROXY` if that is set. With " +
      "`off`, scans use only the advisories that are already loaded.",
  }),
  advisoryUpdateInterval: setting(duration({ min: "1m", max: "30d" }), {
    default: "1h",
    description: "Time between updates of the loaded advisories.",
  }),
  advisoryMaxAge: setting(duration({ min: "1d", max: "36500d" }), {
    default: "30d",
    description:
      "Age of the advisories' data at which images count as not covered. That denies pulls only " +
      "under a policy with strict coverage.",
  }),
  advisoryOptIn: setting(optInEcosystems, {
    default: "none",
    description:
      "Ecosystems with restrictive licence terms that may be loaded. `Wolfi` and `Chainguard` " +
      "advisories are used only if listed here; read their terms first.",
  }),
  stallTimeout: setting(duration({ min: "1s", max: "1h" }), {
    default: "60s",
    description:
      "Close a connection if a request or response body makes no progress for this long.",
  }),
  cacheSize: optional(size({ min: "1MiB", max: "1TiB" }), {
    absent: "64 MiB; in a container, 1/16 of its memory limit, from 16 to 256 MiB",
    description: "Size of the embedded store's block cache. Memory is allocated on demand.",
  }),
  blobPageCache: setting(size({ min: "0B", max: "1TiB" }), {
    default: "2GiB",
    description:
      "How much of each pushed blob is written through the page cache, for later pulls. The " +
      "rest goes directly to disk, which takes less CPU time and evicts nothing. Lower it if " +
      "memory is scarce, or if most pushed images are not pulled soon.",
  }),
  store: setting(storeLocation, {
    default: "embedded",
    description:
      "Where to store the registry's metadata. `embedded` uses the data directory. A " +
      "`postgres://` URL names a PostgreSQL database. A `tikv://` URL lists the PD endpoints of " +
      "a TiKV cluster or of `sampan kv up`, and a keyspace for API V2. Several registries can " +
      "share a database or a cluster if they also share their blobs, in S3, in Azure or on a " +
      "shared filesystem. Fixed at the first start; changing it does not move the metadata.",
  }),
  storeWait: setting(duration({ min: "0s", max: "24h" }), {
    default: "10s",
    description: "How long to wait at startup for the database, the cluster or S3 to respond.",
  }),
  storeGcLifeTime: setting(orOff(duration({ min: "11m", max: "365d" })), {
    default: "3h",
    description:
      "How long a TiKV cluster keeps old versions, of every program's keys. Use `off` if another " +
      "program, such as JuiceFS, runs its garbage collection. TiDB needs no setting. In a Sampan " +
      "cluster, PD's `gcLifeTime` applies instead, unless this is longer and over 3 hours.",
  }),
  storePassword: optional(secret({ min: 1, max: 4_096 }), {
    absent: "the password in the URL, or `PGPASSWORD`",
    description: "Password of the PostgreSQL user.",
    flag: false,
  }),
  storePasswordFile: optional(file, {
    absent: "none",
    description:
      "File that contains the password of the PostgreSQL user. A change needs no restart.",
  }),
  storeCa: optional(file, {
    absent: "no TLS to a cluster; `sslmode` decides for PostgreSQL",
    description: "Trusted CA certificates for TLS to the database or cluster. A PEM file.",
  }),
  storeCertificate: optional(file, {
    absent: "no mutual TLS",
    description: "Client certificate for mutual TLS to the database or cluster. A PEM file.",
  }),
  storeKey: optional(file, {
    absent: "no mutual TLS",
    description: "Private key of the client certificate. An unencrypted PEM file.",
  }),
  blobs: setting(blobLocation, {
    default: "filesystem",
    description:
      "Where to store blobs. `filesystem` uses the data directory, an `s3://` URL uses S3 " +
      "or a compatible service, and an `azure://` URL uses Azure Blob Storage. " +
      "Changing it does not move the blobs; see `sampan docs moving-blobs`. " +
      "Only registries that share their metadata may share a bucket and prefix.",
  }),
  blobsTakeOver: optional(takeOverCode, {
    absent: "no take-over",
    description:
      "Make this installation the only owner of its blob store. Give the code from the error or " +
      "warning; it works once. Blobs that only another copy references are then deleted.",
  }),
  s3Region: optional(region, {
    absent: "`AWS_REGION` or `AWS_DEFAULT_REGION` if the bucket answers there, else `us-east-1`",
    description: "Region of the S3 bucket. Most services other than AWS accept any region.",
  }),
  s3Endpoint: optional(httpUrl, {
    absent: "AWS in `s3Region`",
    description: "Endpoint of an S3-compatible service other than AWS.",
  }),
  s3PathStyle: optional(toggle, {
    absent: "`true` where `s3Endpoint` is set, else `false`",
    description:
      "Use path-style S3 requests, with the bucket in the path instead of the host name.",
  }),
  s3AccessKey: optional(secret({ min: 1, max: 256 }), {
    absent: "the AWS credential chain: `AWS_ACCESS_KEY_ID`, `AWS_PROFILE`, the instance role",
    description:
      "Access key ID for S3. It needs permission to get, put, list and delete objects under the " +
      "prefix, and to list and abort multipart uploads.",
    flag: false,
  }),
  s3AccessKeyFile: optional(file, {
    absent: "none",
    description: "File that contains the access key ID for S3. A change needs no restart.",
  }),
  s3SecretKey: optional(secret({ min: 1, max: 1_024 }), {
    absent: "as for `s3AccessKey`",
    description: "Secret access key for S3.",
    flag: false,
  }),
  s3SecretKeyFile: optional(file, {
    absent: "none",
    description: "File that contains the secret access key for S3. A change needs no restart.",
  }),
  s3Encryption: optional(encryptionMode, {
    absent: "`sse-kms` where `s3KmsKeyId` is set, else the bucket's default",
    description:
      "Server-side encryption to request for new objects in S3. `sse-s3` uses the service's own " +
      "keys, and `sse-kms` a key in its KMS.",
  }),
  s3KmsKeyId: optional(kmsKeyId, {
    absent: "the service's default key",
    description: "KMS key that encrypts new objects in S3. Its ID, alias or ARN.",
  }),
  s3Redirect: setting(orOff(duration({ min: "1m", max: "7d" })), {
    default: "off",
    description:
      "Redirect blob downloads to presigned S3 URLs that are valid for this long. Blob data " +
      "then bypasses the registry, so clients must be able to reach `s3Endpoint`.",
  }),
  s3CacheMemory: optional(size({ min: "0B", max: "1TiB" }), {
    absent:
      "64 MiB; in a container, 1/16 of each worker's share of its memory limit, from 16 to 256 MiB",
    description:
      "Memory that each worker uses to cache small blobs from S3 or Azure. It is allocated on " +
      "demand. `0B` turns this cache off.",
  }),
  s3CacheDisk: setting(orOff(size({ min: "64MiB", max: "1024TiB" })), {
    default: "off",
    description:
      "Disk space for a cache of large blobs from S3 or Azure. The least recently used are " +
      "evicted first. The cache survives a restart, and workers divide the space equally.",
  }),
  s3CacheDirectory: optional(directory, {
    absent: "`blob-cache` in the data directory",
    description:
      "Directory for the disk cache of blobs from S3 or Azure. Each registry needs its own.",
  }),
  s3Checksums: setting(choice(["auto", "on", "off"]), {
    default: "auto",
    description:
      "Whether writes to S3 carry a CRC32 checksum; without it they carry `Content-MD5`. `auto` " +
      "sends it unless the service rejects it or `AWS_REQUEST_CHECKSUM_CALCULATION` is `WHEN_REQUIRED`.",
  }),
  s3ConditionalWrites: setting(choice(["auto", "on", "off"]), {
    default: "auto",
    description:
      "Whether blobs are written with `If-None-Match: *`, as a second guard against overwriting. " +
      "`auto` sends it unless the service rejects it.",
  }),
  s3PartSize: optional(size({ min: "5MiB", max: "512MiB" }), {
    absent: "5 MiB for the first 39 GiB of a blob, then larger parts, up to 546 GiB in total",
    description:
      "Size of every part of a multipart upload. A blob can have 10,000 parts. Set it to store " +
      "blobs over 39 GiB on a service that requires equal parts, such as Cloudflare R2.",
  }),
  s3IdleTimeout: setting(duration({ min: "1s", max: "1h" }), {
    default: "30s",
    description:
      "A request to S3 is retried after its connection was idle for this long. Writes of 1 MiB or " +
      "more get four times as long, because socket buffers hide their progress.",
  }),
  ...azureSettings,
  ...backupScheduleSettings,
  ...backupPassphraseSettings,
  ...backupS3Settings,
  ...backupAzureSettings,
  supernodeListen: setting(orOff(orAuto(address)), {
    default: "auto",
    description:
      "Address on which the supernode accepts agents. Connections use mutual TLS; a node " +
      "without a cluster certificate can only present a join token. `auto` is port 8002 on the " +
      "host of `listen`, or a free port if `listen` uses port 0. `off` disables the supernode.",
  }),
  supernodeAddress: optional(address, {
    absent: "`supernodeListen`, with this machine's host name if it listens on all interfaces",
    description: "Supernode address advertised to other nodes. It appears in the join command.",
  }),
  supernodes: setting(listOf(address), {
    default: "none",
    description:
      "Other supernodes of the cluster. One running supernode is enough to discover the rest. " +
      "All need a copy of the same `cluster` directory.",
  }),
  supernodeUrls: setting(listOf(httpUrl), {
    default: "none",
    description:
      "Preheat ports of the supernodes that run apart from this registry, for the portal's P2P " +
      "page. Requires their token in `preheatToken` or `preheatTokenFile`.",
  }),
  clusterKeys: optional(directory, {
    absent: "`cluster` in the data directory, created at the first start",
    description:
      "Directory with the P2P cluster's keys. It can be read-only, such as a mounted secret. " +
      "`sampan supernode keys` creates one.",
  }),
  peerCompression: setting(toggle, {
    default: "true",
    description:
      "Compress pieces between nodes when that makes a transfer faster. A connection uses " +
      "compression only if both nodes allow it.",
  }),
  supernodeCache: setting(size({ min: "64MiB", max: "1024TiB" }), {
    default: "32GiB",
    description:
      "Disk space for the supernode's cache of blobs from other registries. The least recently " +
      "used blobs are evicted first. Blobs of the registry in the same process are read in " +
      "place and use no cache space.",
  }),
  sources: setting(orAny(registries), {
    default: "any",
    description:
      "Registries and file servers that nodes may read through the supernode. Each read uses the " +
      "client's own credentials. Cloud metadata addresses are always blocked. With `any`, list " +
      "the hosts that have private addresses in `privateSources`.",
  }),
  privateSources: setting(listOf(hostOrNetwork), {
    default: "auto",
    description:
      "Private hosts and networks that nodes may read through the supernode. The hosts in `sources`, " +
      "`upstreams` and `plainHttp` need not be listed. `auto` adds those in the data directory's " +
      "`cluster/private-sources.json`, and is `any` if the supernode listens on loopback.",
  }),
  upstreams: setting(upstreams, {
    default: "none",
    description:
      "Registries to read from another host. An example is `docker.io=mirror.example.com/hub`. " +
      "Clients' credentials go to that host, and `sources` must allow both names.",
  }),
  ...originSettings,
  plainHttp: setting(registries, {
    default: "none",
    description:
      "Registries to access over plain HTTP. Credentials for them are sent unencrypted. " +
      "Registries on loopback addresses need not be listed.",
  }),
  certsDir: optional(directory, {
    absent: "only the CAs in the `certs.d` directories of podman and Docker",
    description:
      "Directory of registries' CAs and client certificates. It has Docker's `certs.d` layout: " +
      "`HOST[:PORT]/ca.crt`, `client.cert` and `client.key`. All nodes pull with these certificates.",
  }),
  registryNames: setting(registries, {
    default: "none",
    description:
      "Additional host names of this registry, besides its address and `externalUrl`. The " +
      "supernode reads blobs for these names directly from storage.",
  }),
  preheatListen: setting(orOff(address), {
    default: "off",
    description:
      "Address for preheat jobs from other machines. It serves Dragonfly's job API for Harbor " +
      "and `sampan preheat --supernode`, requires `preheatToken` or `preheatTokenFile`, and uses " +
      "HTTPS if `tlsCertificate` is set.",
  }),
  preheatToken: optional(sharedToken, {
    absent: "none",
    description: "Bearer token that clients of `preheatListen` and `supernodeUrls` send.",
    flag: false,
  }),
  preheatTokenFile: optional(file, {
    absent: "none",
    description: "File that contains the preheat token. A change takes effect at once.",
  }),
  controlToken: optional(sharedToken, {
    absent: "none",
    description:
      "Second token, for only the registries and the supernodes. With it, a registry can send its " +
      "blocked images to `supernodeUrls`, and read the names of running images and containers.",
    flag: false,
  }),
  controlTokenFile: optional(file, {
    absent: "none",
    description: "File that contains the control token. A change takes effect at once.",
  }),
  preheatManagesKeys: setting(toggle, {
    default: "false",
    description:
      "Let holders of the preheat token rotate and revoke the swarm's CA. `sampan keys` needs " +
      "this for a supernode that is not part of the registry's process.",
  }),
  preheatManagesNodes: setting(toggle, {
    default: "false",
    description:
      "Let holders of the preheat token create join tokens, evict nodes, add and lift blocks, and " +
      "read the names of containers. The portal's buttons need this for a supernode " +
      "that is not part of the registry's process.",
  }),
  drainTimeout: setting(duration({ min: "0s", max: "1h" }), {
    default: "30s",
    description:
      "How long to wait for in-flight requests after SIGTERM or SIGINT. A second signal exits " +
      "immediately.",
  }),
  ...logSettings,
  harborMetrics: setting(toggle, {
    default: "false",
    description:
      "Add the main harbor_* metrics to /metrics, for Harbor's dashboards and alerts. They name " +
      "every project, including private ones.",
  }),
  accessLog: setting(toggle, {
    default: "false",
    description:
      "Log each request to the registry at level `info`, with its user, client address, method, " +
      "path, status, size and duration.",
  }),
} as const;

export type SettingName = keyof typeof settings;

export type Config = ConfigOf<typeof settings> & {
  /** Present if any of Azure's own variables is set. They include secrets. */
  readonly azureVariables?: AzureVariables;
};

/** In the order of the table, which is the order of help and reference. */
export const settingNames = Object.keys(settings) as readonly SettingName[];
