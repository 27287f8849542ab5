// Opens a registry's metadata in a TiKV cluster. The data directory records the cluster and holds
// the local state: keys, caches, and blobs unless they are in S3.

import { type Env, err, errorCode, errorMessage, IoError, ok, type Result } from "@sampan/env";
import {
  type ClusterStore,
  createGrpcTransport,
  type KvClient,
  openClient,
  type TlsIdentity,
} from "@sampan/kv/client";
import { Closers } from "../closers.ts";
import {
  type ClusterLocation,
  type Config,
  formatAddress,
  formatClusterLocation,
} from "../config/config.ts";
import {
  type DataDirectory,
  type DataDirectoryOptions,
  openDataDirectory,
} from "../data-directory/data-directory.ts";
import { readPem } from "../http/key-pair.ts";
import {
  type ClusterNote,
  holdsAnything,
  nameOfCluster,
  readClusterNote,
  writeClusterNote,
} from "./cluster-note.ts";
import type { RecordStore, Records } from "./records.ts";
import { probeStore } from "./store-probe.ts";

export interface ClusterRecordsOptions {
  readonly data: DataDirectoryOptions;
  readonly config: Config;
  readonly place: ClusterLocation;
  /** Cancels the wait for the cluster. */
  readonly signal: AbortSignal | undefined;
}

/** How long a request retries while the cluster is unavailable. */
const retryTimeoutMs = 10_000;
/** How long one attempt to reach PD at startup retries. */
const openMs = 1_000;

/** The error is one line for the operator. */
export async function openClusterRecords(
  env: Env,
  { data, config, place, signal }: ClusterRecordsOptions,
): Promise<Result<Records, string>> {
  const closers = new Closers(env.log);
  const directory = await openDataDirectory(env.log, { ...data, store: "elsewhere" });
  if (!directory.ok) return directory;
  closers.add("data directory", () => directory.value.release());
  try {
    const client = await connectWhenUp(env, { config, place, signal });
    closers.add("connections to the cluster", () => client.close());
    const store = client.store();
    closers.add("store", () => store.close());
    const { instance, cluster } = await recordCluster(env, {
      directory: directory.value,
      client,
      place,
    });
    return ok({
      directory: directory.value,
      store: asRecordStore(store),
      instance,
      sharedBy: `tikv ${cluster}`,
      checkpoint: null,
      clusterHealth: () => client.health(),
      describe: () => [
        ["cluster", `${formatClusterLocation(place)} (${client.clusterId})`],
        ["instance ID", instance],
        ["transactions open", String(store.stats().transactionsOpen)],
        ["snapshots open", String(store.stats().snapshotsOpen)],
      ],
      close: () => closers.close(),
    });
  } catch (error) {
    await closers.close();
    return err(`--store ${formatClusterLocation(place)}: ${errorMessage(error)}`);
  }
}

/**
 * Waits for a cluster that may still be starting. It reads a key, so that an unusable cluster is not
 * recorded in the directory.
 */
async function connectWhenUp(
  env: Env,
  { config, place, signal }: Omit<ClusterRecordsOptions, "data">,
): Promise<KvClient> {
  const deadlineMs = env.clock.monotonic() + config.storeWait;
  for (let isLogged = false; ; isLogged = true) {
    let client: KvClient | null = null;
    try {
      client = await connect(env, config, place);
      await probeStore(client.store());
      return client;
    } catch (error) {
      await client?.close();
      const isOver = signal?.aborted === true || env.clock.monotonic() >= deadlineMs;
      if (isOver || errorCode(error) !== "unavailable") throw error;
      const reason = errorMessage(error);
      if (!isLogged) env.log.warn("waiting for the metadata cluster", { reason });
    }
  }
}

async function connect(env: Env, config: Config, place: ClusterLocation): Promise<KvClient> {
  const tls = await readTls(config);
  const transport = createGrpcTransport(tls === null ? {} : { tls });
  return openClient(
    env,
    { transport },
    {
      endpoints: place.endpoints.map(formatAddress),
      retryTimeoutMs,
      openMs,
      ...(place.keyspace === null ? {} : { keyspace: place.keyspace }),
    },
  );
}

async function readTls({
  storeCa,
  storeCertificate,
  storeKey,
}: Config): Promise<TlsIdentity | null> {
  if (storeCa === null) return null;
  const authorities = await readPemBytes(storeCa);
  if (storeCertificate === null || storeKey === null) return { authorities };
  const certificate = await readPemBytes(storeCertificate);
  const key = await readPemBytes(storeKey);
  return { authorities, own: { certificate, key } };
}

async function readPemBytes(path: string): Promise<Buffer> {
  const pem = await readPem(path);
  if (!pem.ok) throw new IoError("unreadable-file", pem.error);
  return Buffer.from(pem.value);
}

interface RecordClusterDeps {
  readonly directory: DataDirectory;
  readonly client: KvClient;
  readonly place: ClusterLocation;
}

/** Records the cluster in the directory. Throws if the directory's metadata is elsewhere. */
async function recordCluster(
  env: Env,
  { directory, client, place }: RecordClusterDeps,
): Promise<ClusterNote> {
  const cluster = nameOfCluster(client.clusterId, place.keyspace);
  const known = await readClusterNote(directory);
  if (known === null && (await holdsAnything(directory.kv))) {
    throw new IoError(
      "refused",
      `the metadata of ${directory.path} is in ${directory.kv}; start without --store, or convert ` +
        `it to a cluster with sampan kv adopt ${directory.path}`,
    );
  }
  if (known === null && (await holdsAnything(directory.blobs))) {
    // Metadata that does not reference these blobs would get them deleted.
    throw new IoError(
      "refused",
      `${directory.blobs} contains blobs, but their metadata is missing; mount its disk, ` +
        "or rerun sampan kv adopt if it was interrupted",
    );
  }
  if (known !== null && known.cluster !== cluster) {
    throw new IoError(
      "refused",
      `the metadata of ${directory.path} is in another cluster, last seen at ${known.place}; ` +
        "correct --store, or choose another directory with --data",
    );
  }
  const instance = known?.instance ?? env.random.uuid();
  const note = { place: formatClusterLocation(place), cluster, instance };
  if (known?.place !== note.place) await writeClusterNote(directory, note);
  return note;
}

function asRecordStore(store: ClusterStore): RecordStore {
  return {
    transact: (fn) => store.transact(fn),
    snapshot: (at) => store.snapshot(at),
    outlive: () => store.outlive(),
    close: () => store.close(),
    run: (signal) => store.run(signal),
    // The cluster recovers from its own disk failures, so they never require a registry restart.
    stats: () => ({ ...store.stats(), commitsPending: 0, hasFailed: false }),
  };
}
