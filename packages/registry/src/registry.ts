// The composition root of the registry. It creates each part after the parts that it needs, so it reads
// from top to bottom. A server uses it so:
//
//   const registry = createRegistry(env, { store, blobs }, options);
//   await registry.ready();
//   const server = createHttpServer(env, registry, { stallMs });   // not yet listening
//   const running = registry.run(signal);                          // background work
//   …
//   server.close(…); await running; await registry.close();
//
// `initialise` must have run on the store before the first request.

import type { BackupSource } from "@sampan/backup/source";
import type { DeltaCodec } from "@sampan/delta";
import type { Env } from "@sampan/env";
import { bindChecks } from "@sampan/env/health";
import type { LongSnapshots, Store } from "@sampan/kv/txn";
import {
  type Auth,
  createAccessFeatures,
  createAuth,
  createLazyRuleMatcher,
  type Feature,
} from "./access/index.ts";
import {
  type BlobCacheOptions,
  type BlobStore,
  createEventConsumers,
  createJobWorker,
  createOriginOf,
  createSequencer,
  HoldWatch,
  LoopRunner,
  type MasterKeys,
  pathOf,
  RequestOutcomes,
} from "./base/index.ts";
import {
  type ContentFeature,
  type ConversionDeps,
  createBlockGate,
  createContentArea,
  createDiskGuardFeature,
  createDistributionServices,
  createPullPolicy,
  createPullsFeature,
  type Distribution,
  type DistributionServices,
  type ListReclaimable,
  listIdleUploads,
  listUnusedCopies,
  type OpenLocalRepository,
  type PieceLists,
} from "./content/index.ts";
import {
  createDeliveryFeatures,
  createDeltasFeature,
  type PreheatSwarm,
  type RetentionDeps,
  type WebhookOptions,
} from "./delivery/index.ts";
import {
  createHarborMetrics,
  createManagement,
  createMigrationLoop,
  createOperationFeatures,
  createPortal,
  type HealthOptions,
  type Management,
  type OperationDeps,
  type OperationHost,
  storeNotReady,
} from "./operation/index.ts";
import { createProjectFeatures, createProjectWithDefaults } from "./projects/index.ts";
import {
  type BackupHost,
  createBackupFeature,
  createPurgeGate,
  createRecoveryFeatures,
  openRecovery,
  type ReferenceClock,
  type Renewable,
  type Renewing,
} from "./recovery/index.ts";
import {
  type Connect,
  createConnect,
  createNameRouting,
  createProxyCacheFeature,
  createRemoteArea,
  createUpstreamsFeature,
  denyRepositoryName,
  findExcludingPolicy,
  type ProxyCacheOptions,
  type Replication,
  type ReplicationDeps,
} from "./remote/index.ts";
import { type AdvisoryOptions, createSecurityArea, type SecurityArea } from "./security/index.ts";

export interface RegistryDeps extends OperationHost, Pick<ConversionDeps, "convertLayer"> {
  readonly store: Store & Partial<LongSnapshots>;
  readonly blobs: BlobStore;
  /** Opens the connections of replication. By default they use the network. */
  readonly connect?: Connect;
  /** By default, deltas use threads and `spoolDirectory`. Without either, blobs travel whole. */
  readonly deltaCodec?: DeltaCodec | undefined;
  /** Gives backups the files of the data directory. */
  readonly backupHost?: BackupHost | undefined;
  /** The built-in provider of preheat policies. */
  readonly swarm?: PreheatSwarm | undefined;
  /** Returns the password with which the user `reporter` may report running images. */
  readonly readReporterToken?: (() => Promise<string>) | undefined;
  /** Encrypt the stored keys. `checkMasterKey` must have passed. */
  readonly masterKeys?: MasterKeys | undefined;
  /** The clocks of the database and the blob store. */
  readonly referenceClocks?: readonly ReferenceClock[] | undefined;
}

export interface RegistryOptions
  extends HealthOptions,
    AdvisoryOptions,
    ProxyCacheOptions,
    WebhookOptions {
  /** Product version, for systeminfo. */
  readonly version: string;
  /** The directory of the built web portal. Without it, there is no portal. */
  readonly portalDirectory?: string;
  /** The URL at which clients reach the registry. If null, it is read from each request. */
  readonly externalUrl: string | null;
  /** Additional host names of this registry, for which all its projects answer. */
  readonly registryNames?: readonly string[];
  /** `none` disables authentication and authorization. Use it only on a loopback address. */
  readonly auth: "password" | "none";
  /** How often the login provider must confirm an active user. Default: 5 minutes. */
  readonly loginRecheckMs?: number;
  /** An upload that receives no data for this long is discarded. */
  readonly uploadExpiryMs: number;
  /** The grace period before unreferenced content is deleted (content/gc/collect.job.ts). */
  readonly graceMs: number;
  /** Names this process among those that share the store; unique, and the same after a restart. */
  readonly instance: string;
  /** Threads that hash uploads; null: as many as there are spare cores, at most two. */
  readonly hashWorkers?: number | null;
  /** If true, an index may reference manifests that its repository lacks. Default: false. */
  readonly sparseIndexes?: boolean;
  /** Also reports metrics under Harbor's names. Default: false. */
  readonly harborMetrics?: boolean;
  /** The cache for pulls from a remote blob store. Default: none. */
  readonly blobCache?: BlobCacheOptions | undefined;
}

/** Recovery replaces the instance if the store has lost commits. */
interface Instance extends Renewable {
  /** Returns true if anonymous access is off. */
  requiresLogin(): Promise<boolean>;
  /** The /v2/ API without sockets, for tests and simulation. */
  readonly distribution: Distribution;
  /** Reads and writes a repository of this registry in process. */
  readonly localRepository: OpenLocalRepository;
  /** Reads a backup in process. */
  readonly backupSource: BackupSource;
  /** The operations of replication without HTTP, for tests and simulation. */
  readonly replication: Replication;
  /** The piece hashes of blobs, for a supernode in this process. */
  readonly pieceLists: PieceLists;
}

export type Registry = Renewing<Instance>;

export function createRegistry(env: Env, deps: RegistryDeps, options: RegistryOptions): Registry {
  const runner = new LoopRunner(env);
  const recovery = openRecovery(env, { ...deps, runner }, options);
  const { store, blobs } = recovery;
  const healthChecks = [
    ...(deps.healthChecks ?? []),
    ...recovery.healthChecks,
    ...bindChecks({ env, store, database: deps.store }, [storeNotReady]),
  ];
  // The counts outlive each instance, because its replacement may be what fails the requests.
  const outcomes = deps.outcomes ?? new RequestOutcomes(env.clock);
  const shared = { ...deps, blobs, healthChecks, outcomes, runner };
  return recovery.serve((own) => createInstance(env, { ...shared, store: own }, store, options));
}

/** Requests and pull counts use `unfenced`, so they can finish after the instance is replaced. */
function createInstance(
  env: Env,
  deps: RegistryDeps & { readonly runner: LoopRunner },
  unfenced: Store,
  options: RegistryOptions,
): Instance {
  const { store, runner, outcomes } = deps;
  const { version, externalUrl } = options;
  const auth = createAuth(
    env,
    { store: unfenced, matchRule: createLazyRuleMatcher(env) },
    { mode: options.auth === "none" ? "none" : "token", recheckMs: options.loginRecheckMs },
  );
  const content = createContentServices(env, { ...deps, auth }, unfenced, options);
  const { pulls, services, proxyCache } = content;

  // Replication has its own backoff for outages, so a request gives up early.
  const pool = createConnect(env, { store }, { retriesMax: 2, isReplication: true });
  const featureDeps = { ...deps, ...content, ...services, connect: deps.connect ?? pool };
  const { features, replication } = createFeatures(env, featureDeps, options);
  auth.external.register(features.flatMap((feature) => feature.loginProvider ?? []));

  const kinds = features.flatMap((feature) => feature.jobKinds ?? []);
  const owner = options.instance;
  const jobs = createJobWorker(env, { store, kinds }, { owner });
  const consumers = createEventConsumers(env, {
    store,
    consumers: features.flatMap((feature) => feature.consumers ?? []),
    onHandled: () => jobs.wake(),
  });
  const sequencer = createSequencer(env, { store, onLogged: () => consumers.wake() }, { owner });
  const loopsOfPulls = [auth.failedLogins.loop, auth.uses.loop, proxyCache.unsentReports];

  const { edge, blobCache } = services;
  const routes = features.flatMap((feature) => feature.routes);
  const harborMetrics = options.harborMetrics
    ? createHarborMetrics(env, { store, jobs, version })
    : null;
  // Created by `ready`. A simulation never needs it, and building the router takes most of a start.
  let created: Management | undefined;
  const management = () => {
    created ??= createManagement(
      env,
      { store: unfenced, auth, jobs, routes, writes: edge.writes, outcomes },
      { version, externalUrl, onRoute: harborMetrics?.onRoute },
    );
    return created;
  };
  const portal = createPortal(env, options.portalDirectory ?? null);

  return {
    distribution: services.distribution,
    pieceLists: services.pieceLists,
    localRepository: services.localRepository,
    backupSource: content.backupSource,
    replication,
    handle(request, response, expectsContinue = false) {
      harborMetrics?.observe(request, response);
      const path = pathOf(request);
      if (path.startsWith("/v2/") || path === "/v2") {
        edge.handle(request, response, expectsContinue);
        return;
      }
      if (expectsContinue) response.writeContinue();
      if (/^\/(?:api|service|c|chartrepo)\//.test(path)) management().routing(request, response);
      else portal(request, response);
    },
    isWorking: (request) => edge.isWorking(request),
    ready: () => Promise.all([management().ready(), blobCache?.load()]).then(() => undefined),
    requiresLogin: async () =>
      options.auth !== "none" && !(await auth.configuration()).anonymous_access,
    releaseFiles: () => blobCache?.close(),
    endStreams: () => features.forEach((feature) => void feature.endStreams?.()),
    async run(signal) {
      await consumers.register(signal, runner);
      const loops = [
        sequencer,
        createMigrationLoop(env, store),
        ...[services.sweep, consumers, jobs, harborMetrics].flatMap((each) => each?.loop ?? []),
        ...loopsOfPulls,
        ...features.flatMap((feature) => feature.loops ?? []),
      ];
      await runner.run(loops, signal, new HoldWatch(store));
    },
    async runForPulls(signal) {
      await Promise.all([blobCache?.load(), runner.run([pulls.loop, ...loopsOfPulls], signal)]);
    },
    async close() {
      pool.close();
      await Promise.all([
        created?.close(),
        services.close(),
        proxyCache.close(),
        ...features.map((feature) => feature.close?.()),
      ]);
    },
  };
}

/** Creates /v2/, and before it the features that take part in a push or a pull. */
function createContentServices(
  env: Env,
  deps: RegistryDeps & { readonly auth: Auth },
  unfenced: Store,
  options: RegistryOptions,
) {
  const { store, auth, outcomes, backupHost: host } = deps;
  const { version } = options;
  const pulls = createPullsFeature(env, { store: unfenced }, options);
  const { counter } = pulls;
  const flushPulls = (sinceMs: number) => counter.flushAll(sinceMs);

  // The blob store keeps the bytes that a running backup needs, and makes room for uploads.
  const backup = createBackupFeature(env, {
    store,
    blobs: deps.blobs,
    host,
    flush: () => counter.flush(),
    version,
  });
  const stores = { store, blobs: backup.blobs, flushPulls };
  const upstreams = createUpstreamsFeature(env, stores, options);
  // A nearly full disk gives these up in this order, after garbage and before the recycle bin.
  const replaceable: ListReclaimable[] = [
    (signal) => listIdleUploads(env, stores, { signal }),
    upstreams.listReplaceable,
    (signal) => listUnusedCopies(env, stores, signal),
  ];
  const diskGuard = createDiskGuardFeature(env, { ...stores, replaceable });
  const { blobs } = diskGuard;

  const security = createSecurityArea(env, { store, blobs }, options);
  const deltaFeature = createDeltasFeature(env, { ...deps, blobs }, options);
  const { deltas } = deltaFeature;
  const pullDeps = { store, blobs, auth, checks: security.checks };
  const proxyCache = createProxyCacheFeature(
    env,
    { ...pullDeps, deltas, lookups: upstreams.lookups },
    options,
  );
  const services = createDistributionServices(
    env,
    {
      store: unfenced,
      blobs,
      auth: options.auth === "none" ? null : auth,
      originOf: createOriginOf(options.externalUrl),
      pulls: counter,
      outcomes,
      pullPolicy: createPullPolicy(env, pullDeps),
      blocks: createBlockGate(env, { store: unfenced, auth }),
      purges: createPurgeGate(env, unfenced),
      deltas,
      findMissHandler: proxyCache.findMissHandler,
      ...createNameRouting(env, { store, auth }, options.registryNames),
    },
    {
      uploadExpiryMs: options.uploadExpiryMs,
      hashWorkers: options.hashWorkers ?? null,
      sparseIndexes: options.sparseIndexes ?? false,
      blobCache: options.blobCache,
    },
  );
  return {
    blobs,
    services,
    security,
    proxyCache,
    pulls: counter,
    flushPulls,
    awaitReports: counter.awaitReports,
    backupSource: backup.source,
    earlier: [pulls, diskGuard, backup, upstreams, deltaFeature],
  };
}

export interface FeatureDeps
  extends Omit<OperationDeps, "features">,
    Omit<RetentionDeps, "connect">,
    Pick<RegistryDeps, "swarm" | "convertLayer" | "readReporterToken">,
    Partial<Pick<DistributionServices, "pullFor" | "hashPieces">> {
  readonly connect: Connect;
  readonly security: SecurityArea;
  /** The features that /v2/ was created from. */
  readonly earlier: readonly ContentFeature[];
}

/** Creates the features of all areas, and fills the interfaces that lower areas declare for higher ones. */
export function createFeatures(
  env: Env,
  deps: FeatureDeps,
  options: Omit<RegistryOptions, "auth" | "uploadExpiryMs">,
): { readonly features: readonly Feature[]; readonly replication: Replication } {
  const { store, security } = deps;
  const { checks, readAssessments } = security;
  const fromAbove = { checks, readAssessments, denyRepositoryName, findExcludingPolicy };
  const content = createContentArea(env, { ...deps, ...fromAbove }, options);
  const createProject: ReplicationDeps["createProject"] = (creation, onCreated) =>
    createProjectWithDefaults(store, creation, "settings", onCreated);
  const remote = createRemoteArea(env, { ...deps, createProject }, options);
  const features = [
    ...createAccessFeatures(env, deps),
    ...content.features,
    ...security.features,
    ...remote.features,
    ...createDeliveryFeatures(env, { ...deps, checks, listIndex: content.listIndex }, options),
    ...createProjectFeatures(env, deps, options),
    ...createRecoveryFeatures(env, deps, options),
    ...deps.earlier,
  ];
  const operation = createOperationFeatures(env, { ...deps, features }, options);
  return { features: [...features, ...operation], replication: remote.replication };
}
