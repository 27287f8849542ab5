// Opens a registry's metadata in PostgreSQL. The data directory records the database and holds the
// local state: keys, caches, and blobs unless they are in S3.

import { resolve } from "node:path";
import { type Env, err, errorMessage, ok, type Result } from "@sampan/env";
import { openPostgresStore, type PostgresStore } from "@sampan/kv/postgres";
import { systemCas } from "@sampan/oci/remote";
import { Closers } from "../closers.ts";
import type { Config } from "../config/config.ts";
import type { PostgresLocation } from "../config/postgres-location.ts";
import { followSecrets } from "../config/secret-file.ts";
import { type DataDirectoryOptions, openDataDirectory } from "../data-directory/data-directory.ts";
import type { RecordStore, Records } from "./records.ts";
import { recordSharedStore, retryUntilUp } from "./shared-store.ts";

export interface PostgresRecordsOptions {
  readonly data: DataDirectoryOptions;
  readonly config: Config;
  readonly location: PostgresLocation;
  /** Cancels the wait for the database. */
  readonly signal: AbortSignal | undefined;
}

/** The error is one line for the operator. */
export async function openPostgresRecords(
  env: Env,
  { data, config, location, signal }: PostgresRecordsOptions,
): Promise<Result<Records, string>> {
  const password = await followSecrets(env, config, {
    noun: "database password",
    names: ["storePassword"],
  });
  if (!password.ok) return password;
  const options = {
    url: withTlsSettings(location.url, location, config),
    variables: process.env,
    readPassword: async () => (await password.value.latest())[0] ?? null,
    systemCas: () => systemCas().cas,
  };
  const place = location.withoutPassword;
  const closers = new Closers(env.log);
  const directory = await openDataDirectory(env.log, { ...data, store: "elsewhere" });
  if (!directory.ok) return directory;
  closers.add("data directory", () => directory.value.release());
  try {
    const wait = { kind: "database", waitMs: config.storeWait, signal } as const;
    const store = await retryUntilUp(env, wait, () => openPostgresStore(env, options));
    closers.add("store", () => store.close());
    const sharedBy = `postgres ${store.id}`;
    // Commands that take the location from the directory must verify the server too.
    const recorded = withTlsSettings(place, location, config);
    const identity = { kind: "database", place: recorded, cluster: sharedBy } as const;
    const { instance } = await recordSharedStore(env, directory.value, identity, { data, store });
    return ok({
      directory: directory.value,
      store: asRecordStore(store),
      instance,
      sharedBy,
      fingerprint: store.fingerprint,
      checkpoint: null,
      clusterSources: null,
      database: store,
      describe: () => [
        ["database", `${store.address} (${store.id})`],
        ["instance ID", instance],
        ["connections open", String(store.stats().connectionsOpen)],
        ["transactions open", String(store.stats().transactionsOpen)],
        ["snapshots open", String(store.stats().snapshotsOpen)],
      ],
      close: () => closers.close(),
    });
  } catch (error) {
    await closers.close();
    return err(`--store ${place}: ${errorMessage(error)}`);
  }
}

/** Adds `--store-ca` and the client certificate. A CA implies that the server is verified. */
function withTlsSettings(url: string, { parameters }: PostgresLocation, config: Config): string {
  if (config.storeCa === null) return url;
  const added = Object.entries({
    sslmode: parameters.has("sslmode") ? null : "verify-full",
    sslrootcert: resolve(config.storeCa),
    sslcert: config.storeCertificate && resolve(config.storeCertificate),
    sslkey: config.storeKey && resolve(config.storeKey),
  }).flatMap(([name, value]) => (value === null ? [] : `${name}=${encodeURIComponent(value)}`));
  return `${url}${url.includes("?") ? "&" : "?"}${added.join("&")}`;
}

function asRecordStore(store: PostgresStore): RecordStore {
  return {
    history: store.history,
    transact: (fn) => store.transact(fn),
    snapshot: (at, options) => store.snapshot(at, options),
    longSnapshot: () => store.longSnapshot(),
    advancePast: store.advancePast?.bind(store),
    outlive: () => store.outlive(),
    close: () => store.close(),
    run: (signal) => store.run(signal),
    // The store reconnects after a database failure, so the registry never needs a restart.
    stats: () => ({ ...store.stats(), commitsPending: 0, hasFailed: false }),
  };
}
