// Runs the registry, on the embedded store or on a cluster:
//
//   data directory → RocksDB → embedded store ─┐
//                    TiKV cluster ← its client ┤
//              blobs in the filesystem or in S3 ┴→ registry → registry port
//                                               │      └───→ admin port
//                                               └→ supernode → its port   (sampan up)
//
// At shutdown, in-flight requests finish, and the other parts close in the reverse order of their
// opening. Acknowledged writes are already durable and do not depend on a clean shutdown.

import { ok, type Result } from "@sampan/env";
import { memoryBudget } from "@sampan/env/memory";
import type { NodeEnv } from "@sampan/env/node";
import { createRegistry, RequestOutcomes, scaleCaches, searchForOriginal } from "@sampan/registry";
import type { ScheduledBackupDeps, ScheduledBackups } from "../backup/scheduled-backups.ts";
import { Closers } from "../closers.ts";
import { formatBucketLocation } from "../config/blob-location.ts";
import { type Address, type Config, localUrl, schemeOf } from "../config/config.ts";
import { planMemory } from "../config/memory.ts";
import { readMemoryLimit } from "../config/memory-limit.ts";
import { unusedByRegistry } from "../config/unused.ts";
import { readBackupFiles } from "../data-directory/backup-files.ts";
import type { DataDirectoryOptions } from "../data-directory/data-directory.ts";
import { readRootCertificate } from "../http/root-certificate.ts";
import { listReferenceClocks } from "../storage/reference-clocks.ts";
import { createBuiltInSupernode } from "../supernode/built-in.ts";
import type { RunningSupernode } from "../supernode/running-supernode.ts";
import type { Workers, WorkersDeps, WorkersOptions } from "../workers/workers.ts";
import { createBackground, untilAborted } from "./life.ts";
import { openAdminPort } from "./registry-admin-port.ts";
import { describeForBundle } from "./registry-bundle.ts";
import { listServerChecks } from "./registry-health.ts";
import { linkInfrastructure } from "./registry-infrastructure.ts";
import { createRegistryLife } from "./registry-life.ts";
import { registryOptions } from "./registry-options.ts";
import { describePlace } from "./registry-place.ts";
import { openRegistryPort } from "./registry-port.ts";
import { prepareRecords } from "./registry-preparation.ts";
import { openStorage } from "./registry-storage.ts";
import { withoutRepeatedWarnings } from "./repeated-warnings.ts";

export { trimAllocator } from "@sampan/kv/engine/rocksdb";

export interface RegistryRole {
  readonly config: Config;
  readonly data: Pick<DataDirectoryOptions, "path" | "create">;
  /** The version of Sampan. */
  readonly version: string;
  /** Also runs a supernode for P2P distribution. */
  readonly withSupernode: boolean;
  /**
   * Called only at the first start, with the only copy of a generated password. Must not log it.
   */
  readonly showPassword: (password: string) => void;
  readonly showReady: (ready: RegistryReady) => void;
  /** Registers the function that reloads the TLS certificate (on SIGHUP). */
  readonly onReload: (reload: () => void) => void;
}

export interface RegistryReady {
  readonly version: string;
  readonly listen: Address;
  /** The URL of the port under a name in its certificate. Undefined if TLS is off. */
  readonly tlsUrl?: string | undefined;
  readonly adminListen: Address | null;
  readonly dataDirectory: string;
  /** Null if no supernode is running. */
  readonly supernode: Pick<RunningSupernode, "address" | "createToken"> | null;
}

/** Runs until the signal is aborted. The error is one line for the operator. */
export async function runRegistry(
  env: NodeEnv,
  role: RegistryRole,
  signal: AbortSignal,
): Promise<Result<null, string>> {
  const { config, version } = role;
  for (const warning of unusedByRegistry(config, role.withSupernode)) env.log.warn(warning);
  followMemoryLimit(env, config);
  // The parts that accept clients close first, because their requests need all the others.
  const front = new Closers(env.log);
  const back = new Closers(env.log);
  try {
    // 1. Open the stores.
    const storage = await openStorage(
      env,
      { config, data: { ...role.data, version }, signal },
      back,
    );
    if (!storage.ok) return storage;
    if (storage.value === null) return ok(null);
    const { records, masterKeys, blobStore } = storage.value;
    const { directory, store } = records;
    const { blobs, state: blobState } = blobStore;

    // 2. Create the parts that the registry reports on. None of them works yet, and the port answers 503.
    const life = createRegistryLife(env, store, blobs);
    const outcomes = new RequestOutcomes(env.clock);
    const backups = await openBackups(env, { config, store });
    if (!backups.ok) return backups;
    const schedule = backups.value;
    const port = await openRegistryPort(env, config, life);
    if (!port.ok) return port;
    const { address: listen, server, handler, certificate } = port.value;
    const workerOptions = { config, version, dataDirectory: directory.path };
    const workers = await loadWorkers(env, { server, handler, outcomes }, workerOptions, signal);
    front.add("registry port", async () => {
      await Promise.all([port.value.drain(), workers?.stop()]);
    });
    const builtIn = createBuiltInSupernode(env, role.withSupernode);
    const linked = await linkInfrastructure(env, role, {
      records,
      outcomes,
      listen,
      supernode: builtIn.running,
    });
    if (!linked.ok) return linked;
    const { history, ...links } = linked.value;

    // 3. Create the registry.
    const registry = createRegistry(
      withoutRepeatedWarnings(env),
      {
        ...links,
        store: history.store,
        blobs,
        masterKeys,
        outcomes,
        backupHost: {
          readSchedule: async () => schedule?.status(),
          wakeSchedule: () => schedule?.wake(),
          openLookup: async () => schedule?.openLookup(),
          readFiles: () => readBackupFiles(directory),
          blobLocation: config.blobs && formatBucketLocation(config.blobs),
        },
        rootCertificate: () => readRootCertificate(config.tlsCertificate),
        healthChecks: listServerChecks(env, {
          config,
          version,
          records,
          blobs,
          blobState,
          certificate,
        }),
        referenceClocks: listReferenceClocks(records, blobState),
        describeServer: () => describeForBundle(env, { role, local: records, workers }),
      },
      registryOptions(role, records),
    );
    back.add("registry", () => registry.close());
    await registry.ready();
    const background = createBackground(env, life);
    back.add("background tasks", () => background.stop());
    const shown = {
      role,
      local: records,
      health: life,
      registry,
      workers,
      supernode: builtIn.running,
    };
    const admin = await openAdminPort(env, shown, back);
    if (!admin.ok) return admin;

    // 4. Prepare the records. Both ports are open by now, because a generated password is shown only once
    // and must not be lost in a failed start.
    const prepared = await prepareRecords(
      env,
      { records, blobs, role, masterKeys, registry },
      signal,
    );
    if (!prepared.ok) return prepared;
    if (prepared.value === "interrupted") return ok(null);
    const search = await searchForOriginal(env, store, await describePlace(config, records));
    records.stopRetrying();

    // 5. Start the background work, and serve requests.
    background.start("search for an original", search.run);
    background.start("MVCC garbage collection", (until) => store.run(until));
    background.start("registry background jobs", (until) => registry.run(until));
    background.start("history", history.run);
    if (blobStore.watch !== null) background.start("blob store claim check", blobStore.watch);
    if (schedule !== null) {
      background.start("backup schedule", (until) => schedule.run(registry.backupSource, until));
    }
    if (certificate !== null) {
      background.start("TLS certificate reload", (until) => certificate.run(until));
      role.onReload(() => {
        void certificate.reload();
        workers?.reload();
      });
    }
    if (workers !== null) {
      const started = await workers.start();
      if (!started.ok || signal.aborted) return started;
    }
    port.value.serve(registry);

    // 6. Start the supernode last, so that requests to the registry do not wait for its keys and cache.
    // Readiness does wait, because a script may then create a join token or start a preheat.
    const beside = await builtIn.start(
      { config, version, local: records, blobs, listen, registry },
      front,
    );
    if (!beside.ok) return beside;
    const supernode = beside.value;
    if (supernode !== null) background.start("supernode", (until) => supernode.run(until));
    life.state = "ready";
    const tlsUrl = certificate?.urlFor(localUrl(listen, "https"));
    reportReady(env, role, {
      listen,
      tlsUrl,
      adminListen: admin.value,
      dataDirectory: directory.path,
      supernode,
    });

    await untilAborted(signal);
    life.state = "stopping";
    registry.endStreams();
    env.log.info("stopping", { drainMs: config.drainTimeout });
    return ok(null);
  } finally {
    await front.close();
    await back.close();
  }
}

function followMemoryLimit(env: NodeEnv, config: Config): void {
  const limitBytes = readMemoryLimit();
  const memory = planMemory(config, limitBytes);
  scaleCaches(memory.cacheFactor);
  if (limitBytes === null) return;
  const budgetBytes = memoryBudget(env).bytes;
  env.log.info("following the memory limit", { limitBytes, budgetBytes, ...memory });
}

/** Loads the code on demand, so that a registry without a schedule does not pay for it. */
async function openBackups(
  env: NodeEnv,
  deps: ScheduledBackupDeps,
): Promise<Result<ScheduledBackups | null, string>> {
  if (deps.config.backupTo === null) return ok(null);
  const { openScheduledBackups } = await import("../backup/scheduled-backups.ts");
  return await openScheduledBackups(env, deps, deps.config.backupTo);
}

/** Loads the code on demand, so that a registry with one process does not pay for it. */
async function loadWorkers(
  env: NodeEnv,
  deps: WorkersDeps,
  options: WorkersOptions,
  signal: AbortSignal,
): Promise<Workers | null> {
  if (options.config.workers === 1) return null;
  const { createWorkers } = await import("../workers/workers.ts");
  return createWorkers(env, deps, options, signal);
}

function reportReady(
  env: NodeEnv,
  role: RegistryRole,
  ready: Omit<RegistryReady, "version">,
): void {
  role.showReady({ version: role.version, ...ready });
  env.log.info("ready", {
    version: role.version,
    registry: localUrl(ready.listen, schemeOf(role.config)),
    admin: ready.adminListen === null ? "off" : localUrl(ready.adminListen),
    data: ready.dataDirectory,
    ...(ready.supernode === null ? {} : { supernode: ready.supernode.address }),
  });
}
