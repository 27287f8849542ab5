// The composition root of the registry, and the only file that lists its features. A server uses it so:
//
//   const registry = createRegistry(env, { store, blobs }, options);
//   await registry.ready();
//   const server = createHttpServer(env, registry, { stallMs });   // not yet listening
//   const running = registry.run(signal);                          // background work
//   …
//   server.close(…); await running; await registry.close();
//
// `initialise` must have run on the store before the first request.

import type { IncomingMessage } from "node:http";
import type { Env } from "@sampan/env";
import { bindChecks, type HealthCheck } from "@sampan/env/health";
import type { LongSnapshots, Store } from "@sampan/kv/txn";
import { createManagement, type Management } from "./api-server.ts";
import { createAuth } from "./auth/auth.ts";
import type { BlobStore } from "./blobs/blobs.ts";
import type { BlobCacheOptions } from "./blobs/cache/cache.ts";
import type { OpenLocalRepository } from "./content/repositories/local-repository.ts";
import { createDistributionServices, type DistributionServices } from "./distribution/create.ts";
import type { PullFor } from "./distribution/local/pulls.ts";
import { createPullPolicy } from "./distribution/pull-policy.ts";
import { listIdleUploads } from "./distribution/uploads/sweep.ts";
import { createEventConsumers } from "./events/consumer.ts";
import { createSequencer } from "./events/sequencer.ts";
import { createAccessReportFeature } from "./features/access-report/index.ts";
import { createAccountImportFeature } from "./features/account-import/index.ts";
import type { AdvisoryOptions } from "./features/advisories/advisories.job.ts";
import { createAdvisoriesFeature } from "./features/advisories/index.ts";
import {
  createArtifactsFeature,
  createPolicyViolationsFeature,
} from "./features/artifacts/index.ts";
import { createAuditFeature } from "./features/audit/index.ts";
import { type BackupHost, createBackupFeature } from "./features/backup/index.ts";
import { createChartsFeature } from "./features/charts/index.ts";
import { createClocksFeature, type ReferenceClock } from "./features/clocks/index.ts";
import { createComparisonFeature, createPurgeGate } from "./features/comparison/index.ts";
import { createConfigurationFeature } from "./features/configuration/index.ts";
import { createCopiesFeature } from "./features/copies/index.ts";
import { createGcFeature } from "./features/gc/index.ts";
import { createGroupsFeature } from "./features/groups/index.ts";
import { createHarborMetrics } from "./features/harbor-metrics/index.ts";
import {
  createHealthFeature,
  type DiagnosisDeps,
  type HealthOptions,
  storeNotReady,
} from "./features/health/index.ts";
import { createImmutabilityFeature } from "./features/immutability/index.ts";
import { createImportLedgerFeature } from "./features/import-ledger/index.ts";
import { createImportedContentFeature } from "./features/imported-content/index.ts";
import {
  createInfrastructureFeature,
  type Infrastructure,
} from "./features/infrastructure/index.ts";
import { createJobChecks } from "./features/job-health/index.ts";
import { createJournalFeature } from "./features/journal/index.ts";
import { createKeysFeature, type MasterKeys, type SwarmKeys } from "./features/keys/index.ts";
import { createLabelsFeature } from "./features/labels/index.ts";
import {
  type ConversionDeps,
  createLazyPullFeature,
  listUnusedCopies,
} from "./features/lazy-pull/index.ts";
import { createLdapFeature } from "./features/ldap/index.ts";
import { createLoginsFeature } from "./features/logins/index.ts";
import { createLostCommitsFeature } from "./features/lost-commits/index.ts";
import { createMembersFeature } from "./features/members/index.ts";
import { createNumbersFeature } from "./features/numbers/index.ts";
import { createOidcFeature } from "./features/oidc/index.ts";
import { createPreheatFeature, type PreheatSwarm } from "./features/preheat/index.ts";
import { createProjectsFeature } from "./features/projects/index.ts";
import {
  createProxyCacheFeature,
  findProxyProjectUse,
  type ProxyCacheOptions,
} from "./features/proxy-cache/index.ts";
import { createPullsFeature } from "./features/pulls/index.ts";
import { createQuotasFeature } from "./features/quotas/index.ts";
import { openRecovery } from "./features/recovery/index.ts";
import { type Connect, createConnect } from "./features/registries/connection.ts";
import { createRegistriesFeature } from "./features/registries/index.ts";
import { createReplicationFeature, usedByPolicy } from "./features/replication/index.ts";
import { createRetentionFeature } from "./features/retention/index.ts";
import { createRobotsFeature } from "./features/robots/index.ts";
import { createRolesFeature } from "./features/roles/index.ts";
import { createNameRouting, createRoutingFeature } from "./features/routing/index.ts";
import { createSbomFeature, createSbomScans } from "./features/sbom/index.ts";
import { createScannersFeature, createSelectScanner } from "./features/scanners/index.ts";
import { createScanning } from "./features/scanning/index.ts";
import { createSecondFactorFeature } from "./features/second-factor/index.ts";
import { createSecurityHubFeature } from "./features/security-hub/index.ts";
import { createSigningFeature, createVerdicts } from "./features/signing/index.ts";
import type { StoreCheckDeps } from "./features/storage/check.ts";
import { createScrubFeature, createStorageFeature } from "./features/storage/index.ts";
import type { ListReclaimable } from "./features/storage/reclaimable.ts";
import type { RepairSource } from "./features/storage/repair-source.ts";
import { createSwarmActionsFeature, type JobPorts } from "./features/swarm-actions/index.ts";
import { createSystemFeature } from "./features/system/index.ts";
import { createMigrationLoop } from "./features/system/migrations.job.ts";
import type { SystemDeps } from "./features/system/system.api.ts";
import { createTagHistoryFeature } from "./features/tag-history/index.ts";
import {
  createDiskGuardFeature,
  createTrashFeature,
  createTrashSpaceFeature,
} from "./features/trash/index.ts";
import { createUsersFeature } from "./features/users/index.ts";
import { createVulnerabilityPolicyFeature } from "./features/vulnerability-policy/index.ts";
import {
  createWebhooksFeature,
  hasHealthWebhook,
  type WebhookOptions,
} from "./features/webhooks/index.ts";
import {
  createLazyRuleMatcher,
  createWorkloadIdentityFeature,
} from "./features/workload-identity/index.ts";
import { createOriginOf } from "./http/origin.ts";
import { RequestOutcomes } from "./http/outcomes.ts";
import { pathOf } from "./http/target.ts";
import { createJobWorker } from "./jobs/worker.ts";
import type { Feature } from "./management/feature.ts";
import { createPortal } from "./portal.ts";
import type { Instance, Registry } from "./renewal.ts";

export { initialise, resetPassword } from "./auth/first-start.ts";
export type { PieceLists } from "./distribution/piece-hashing.ts";
export type { ReferenceClock } from "./features/clocks/index.ts";
export { type Arrival, searchForOriginal } from "./features/copies/index.ts";
export { createRegistrySeries, createSharedHistory } from "./features/history/index.ts";
export type {
  KvReport,
  KvSource,
  P2pSource,
  RollOutSource,
  StoreFailure,
  StoreResult,
  StoreSource,
} from "./features/infrastructure/index.ts";
export { createSwarmKeys } from "./features/infrastructure/swarm-ca.ts";
export {
  checkMasterKey,
  createMasterKeys,
  type MasterKeys,
  protectKeys,
  type SwarmKeys,
} from "./features/keys/index.ts";
export type { PreheatOrder, PreheatProgress, PreheatSwarm } from "./features/preheat/index.ts";
export { refuseOldRegistries } from "./features/system/versions.ts";
export { createAccessLog } from "./http/access-log.ts";
export { clientAddressOf } from "./http/forwarding.ts";
export type { Network } from "./http/networks.ts";
export { RequestOutcomes, type Tallies } from "./http/outcomes.ts";
export type { RequestCounts } from "./http/request-totals.ts";
export {
  createHttpServer,
  createHttpsServer,
  type HttpHandler,
  type HttpServerOptions,
  type KeyPair,
  replaceKeyPair,
} from "./http/server.ts";

import { eventLogStuck } from "./events/events.health.ts";
import { createImportedIdsFeature } from "./features/imported-ids/index.ts";
import { createSystemPolicyFeature } from "./features/system-policy/index.ts";
import { registryIsCopy } from "./meta/hold.health.ts";
import { HoldWatch } from "./meta/hold-watch.ts";
import { LoopRunner } from "./meta/loop-runner.ts";
import { createLoopChecks } from "./meta/loops.health.ts";

export { pathOf } from "./http/target.ts";
export { scaleCaches } from "./meta/cache-limit.ts";
export type { Registry } from "./renewal.ts";

export interface RegistryDeps
  extends Pick<SystemDeps, "rootCertificate">,
    Pick<ConversionDeps, "convertLayer"> {
  readonly store: Store & Partial<LongSnapshots>;
  readonly blobs: BlobStore;
  /** Opens the connections of replication. By default they use the network. */
  readonly connect?: Connect;
  /** Reports on the P2P network and the key-value store, for administrators. */
  readonly infrastructure?: Infrastructure | undefined;
  /** Gives backups the files of the data directory. */
  readonly backupHost?: BackupHost | undefined;
  /** The built-in provider of preheat policies. */
  readonly swarm?: PreheatSwarm | undefined;
  /** Encrypt the stored keys. `checkMasterKey` must have passed. */
  readonly masterKeys?: MasterKeys | undefined;
  readonly swarmKeys?: SwarmKeys | undefined;
  /** Lets administrators act on the swarm through its supernodes. */
  readonly jobPorts?: JobPorts | undefined;
  readonly describeServer?: DiagnosisDeps["describeServer"];
  /** The clocks of the database and the blob store. */
  readonly referenceClocks?: readonly ReferenceClock[] | undefined;
  /** Counts the results of requests. The processes of one registry add theirs together. */
  readonly outcomes?: RequestOutcomes | undefined;
  /** Health checks beside those of the features. */
  readonly healthChecks?: readonly HealthCheck[] | undefined;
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
  /** The grace period before unreferenced content is deleted (features/gc/collect.job.ts). */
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

/** What the features need, including the two that other parts of the registry also use. */
export interface FeatureDeps
  extends StoreCheckDeps,
    DiagnosisDeps,
    Pick<
      RegistryDeps,
      | "rootCertificate"
      | "infrastructure"
      | "swarm"
      | "swarmKeys"
      | "jobPorts"
      | "convertLayer"
      | "healthChecks"
      | "outcomes"
      | "connect"
    > {
  readonly localRepository: OpenLocalRepository;
  readonly pullFor?: PullFor;
  readonly hashPieces?: DistributionServices["hashPieces"];
  /** Runs the loops of this process. Without it, the checks of loops find nothing. */
  readonly runner?: LoopRunner;
  readonly replication: Feature;
  readonly backup: Feature;
  /** Finds damaged content of proxy cache projects at their upstreams. */
  readonly upstreams?: RepairSource["candidates"];
  /** Resolves when every process has written the pulls that it served before `sinceMs`. */
  flushPulls(sinceMs: number): Promise<void>;
  /** Resolves when the caches have had time to report the pulls of the last outage. */
  awaitReports?(signal: AbortSignal): Promise<void>;
}

export type FeatureOptions = AdvisoryOptions &
  HealthOptions &
  WebhookOptions &
  Pick<RegistryOptions, "version" | "graceMs" | "sparseIndexes" | "externalUrl" | "instance">;

/** Creates the features that have routes in the management API. Add a new feature here. */
export function createApiFeatures(env: Env, deps: FeatureDeps, options: FeatureOptions): Feature[] {
  const feed = createAdvisoriesFeature(env, deps, options);
  const { advisories } = feed;
  const selectScanner = createSelectScanner(env, deps, options);
  const scanning = createScanning(env, { ...deps, advisories, selectScanner }, options);
  const sbomDeps = { ...deps, scans: scanning.scans, reports: scanning.reports };
  const signingDeps = { ...deps, verdicts: createVerdicts(env, deps) };
  const artifacts = createArtifactsFeature(env, signingDeps);
  const connect = deps.connect ?? createConnect(env, deps);
  const features = [
    createSystemFeature(env, deps),
    createStorageFeature(env, deps, options),
    createLostCommitsFeature(env, deps),
    createClocksFeature(env),
    createCopiesFeature(),
    createKeysFeature(env, deps),
    createInfrastructureFeature(env, deps.infrastructure),
    createSwarmActionsFeature(env, deps),
    createLoginsFeature(),
    createSecondFactorFeature(env, deps),
    createOidcFeature(env, deps),
    createProjectsFeature(env, deps),
    createRoutingFeature(env, deps),
    createSystemPolicyFeature(),
    createMembersFeature(),
    createRolesFeature(),
    createGroupsFeature(deps),
    createRobotsFeature(env, deps),
    createAccessReportFeature(),
    createAccountImportFeature(),
    createWorkloadIdentityFeature(),
    artifacts,
    scanning.createFeature(createSbomScans(env, sbomDeps)),
    createSbomFeature(env, sbomDeps, options),
    createLazyPullFeature(env, deps),
    feed,
    createScannersFeature(env, deps),
    createSecurityHubFeature(env, { store: deps.store, reports: scanning.reports }),
    createLabelsFeature(),
    createChartsFeature(env, { ...deps, listIndex: artifacts.listIndex }),
    createTagHistoryFeature(env, deps),
    createTrashFeature(env, deps),
    createImportedContentFeature(),
    createImportedIdsFeature(),
    createLdapFeature(env, deps),
    createWebhooksFeature(env, deps, options),
    createImmutabilityFeature(),
    createImportLedgerFeature(),
    createRetentionFeature(env, { ...deps, connect }, options),
    createQuotasFeature(env, deps),
    createRegistriesFeature(env, deps, [findProxyProjectUse, usedByPolicy]),
    deps.replication,
    createSigningFeature(env, signingDeps),
    createVulnerabilityPolicyFeature(env, { store: deps.store, reports: scanning.reports }),
    createUsersFeature(),
    createConfigurationFeature(deps),
    createGcFeature(env, deps, options),
    createTrashSpaceFeature(env, deps, options),
    deps.backup,
    createAuditFeature(env, deps),
    createNumbersFeature(env, deps),
    createJournalFeature(env, deps, options),
    createComparisonFeature(env, deps),
  ];
  const sources = features.flatMap((feature) => feature.repairSources ?? []);
  if (deps.upstreams) sources.push({ name: "upstream", candidates: deps.upstreams });
  features.push(createScrubFeature({ ...deps, env, sources, instance: options.instance }));
  const preheat = createPreheatFeature(env, { ...deps, features }, options);
  const checks = [deps, ...features, preheat].flatMap((each) => each.healthChecks ?? []);
  checks.push(...createJobChecks(env, deps.store, [...features, preheat]));
  const { store, runner = new LoopRunner(env) } = deps;
  const loops = [...features, preheat].flatMap((feature) => feature.loops ?? []);
  const findings = [eventLogStuck, ...loops.flatMap(({ spec }) => spec.finding ?? [])];
  checks.push(...createLoopChecks({ env, store, runner }, findings));
  checks.push(...bindChecks({ store }, [registryIsCopy]));
  const healthDeps = { ...deps, checks, hasSubscribers: hasHealthWebhook };
  const health = createHealthFeature(env, healthDeps, options);
  return [...features, preheat, health, createPolicyViolationsFeature(deps, features)];
}

/** Creates the loops that run the features' jobs and event consumers. */
function createWorkers(
  env: Env,
  { store, features }: { readonly store: Store; readonly features: readonly Feature[] },
  owner: string,
) {
  const kinds = features.flatMap((feature) => feature.jobKinds ?? []);
  const jobs = createJobWorker(env, { store, kinds }, { owner });
  const consumers = createEventConsumers(env, {
    store,
    consumers: features.flatMap((feature) => feature.consumers ?? []),
    onHandled: () => jobs.wake(),
  });
  const sequencer = createSequencer(env, { store, onLogged: () => consumers.wake() }, { owner });
  return { jobs, consumers, sequencer };
}

function createRegistryAuth(env: Env, store: Store, options: RegistryOptions) {
  return createAuth(
    env,
    { store, matchRule: createLazyRuleMatcher(env) },
    { mode: options.auth === "none" ? "none" : "token", recheckMs: options.loginRecheckMs },
  );
}

/** What a nearly full disk gives up between garbage and the recycle bin, in that order. */
function replaceableData(
  env: Env,
  deps: Pick<FeatureDeps, "store" | "blobs" | "flushPulls">,
  listCached: ListReclaimable,
): ListReclaimable[] {
  return [
    (signal) => listIdleUploads(env, deps, { signal }),
    listCached,
    (signal) => listUnusedCopies(env, deps, signal),
  ];
}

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
  const { store, runner } = deps;
  const { version, externalUrl, uploadExpiryMs } = options;
  const auth = createRegistryAuth(env, unfenced, options);
  const pulls = createPullsFeature(env, { store: unfenced }, options);
  const flushPulls = (sinceMs: number) => pulls.counter.flushAll(sinceMs);
  const backup = createBackupFeature(env, {
    store,
    blobs: deps.blobs,
    host: deps.backupHost,
    flush: () => pulls.counter.flush(),
    version,
  });
  const listCached: ListReclaimable = (signal) => proxyCache.listReplaceable(signal);
  const replaceable = replaceableData(env, { store, blobs: backup.blobs, flushPulls }, listCached);
  // Everything else uses this store, which keeps the bytes that a backup needs and makes room for uploads.
  const diskGuard = createDiskGuardFeature(env, { store, blobs: backup.blobs, replaceable });
  const { blobs } = diskGuard;
  // The features supply the checks of /v2/, so they are created first. They hash only in jobs.
  const hash: StoreCheckDeps["hash"] = (body, algorithm) => services.hash(body, algorithm);
  const localRepository: OpenLocalRepository = (name, actor) =>
    services.localRepository(name, actor);
  // Replication has its own backoff for outages, so a request gives up early.
  const pool = createConnect(env, { store }, { retriesMax: 2, isReplication: true });
  const { connect = pool } = deps;
  const replication = createReplicationFeature(env, { store, localRepository, connect }, options);
  const upstreams: FeatureDeps["upstreams"] = (...wanted) => proxyCache.repairCandidates(...wanted);
  const featureDeps = { ...deps, upstreams, blobs, hash, localRepository, connect, replication };
  const pullFor: PullFor = (...pull) => services.pullFor(...pull);
  const hashPieces: FeatureDeps["hashPieces"] = (digest) => services.hashPieces(digest);
  const pullDeps = { pullFor, hashPieces, flushPulls, awaitReports: pulls.counter.awaitReports };
  const healthChecks = [deps, pulls, diskGuard].flatMap((each) => each.healthChecks ?? []);
  const features = [
    pulls,
    diskGuard,
    ...createApiFeatures(env, { ...featureDeps, ...pullDeps, backup, healthChecks }, options),
  ];
  auth.external.register(features.flatMap((feature) => feature.loginProvider ?? []));
  const checks = features.flatMap((feature) => feature.pullChecks ?? []);
  const proxyDeps = { store, blobs, auth, checks, flushPulls };
  const proxyCache = createProxyCacheFeature(env, proxyDeps, options);
  const services = createDistributionServices(
    env,
    {
      store: unfenced,
      blobs,
      auth: options.auth === "none" ? null : auth,
      originOf: createOriginOf(externalUrl),
      pulls: pulls.counter,
      outcomes: deps.outcomes,
      pullPolicy: createPullPolicy(env, { store, blobs, auth, checks }),
      purges: createPurgeGate(env, unfenced),
      findMissHandler: proxyCache.findMissHandler,
      ...createNameRouting(env, { store, auth }, options.registryNames),
    },
    {
      uploadExpiryMs,
      hashWorkers: options.hashWorkers ?? null,
      sparseIndexes: options.sparseIndexes ?? false,
      blobCache: options.blobCache,
    },
  );
  const { distribution, edge, sweep, blobCache } = services;
  const { jobs, consumers, sequencer } = createWorkers(env, { store, features }, options.instance);
  const routes = features.flatMap((feature) => feature.routes);
  const harborMetrics = options.harborMetrics
    ? createHarborMetrics(env, { store, jobs, version })
    : null;
  // Created by `ready`. A simulation never needs it, and building the router takes most of a start.
  let created: Management | undefined;
  const management = () => {
    created ??= createManagement(
      env,
      { store: unfenced, auth, jobs, routes, writes: edge.writes, outcomes: deps.outcomes },
      { version, externalUrl, onRoute: harborMetrics?.onRoute },
    );
    return created;
  };
  const loopsOfPulls = [auth.failedLogins.loop, auth.uses.loop, proxyCache.unsentReports];
  const portal = createPortal(env, options.portalDirectory ?? null);

  const handle: Instance["handle"] = (request, response, expectsContinue = false) => {
    harborMetrics?.observe(request, response);
    const path = pathOf(request);
    if (path.startsWith("/v2/") || path === "/v2") {
      edge.handle(request, response, expectsContinue);
      return;
    }
    if (expectsContinue) response.writeContinue();
    if (/^\/(?:api|service|c|chartrepo)\//.test(path)) management().routing(request, response);
    else portal(request, response);
  };

  return {
    distribution,
    pieceLists: services.pieceLists,
    backupSource: backup.source,
    replication: replication.replication,
    localRepository,
    handle,
    isWorking: (request: IncomingMessage) => edge.isWorking(request),
    ready: () => Promise.all([management().ready(), blobCache?.load()]).then(() => undefined),
    requiresLogin: async () =>
      options.auth !== "none" && !(await auth.configuration()).anonymous_access,
    releaseFiles: () => blobCache?.close(),
    endStreams: () => features.forEach((feature) => void feature.endStreams?.()),
    async run(signal: AbortSignal): Promise<void> {
      await consumers.register(signal, runner);
      const workers = [sweep, consumers, jobs, proxyCache.eviction, harborMetrics];
      const loops = [
        sequencer,
        createMigrationLoop(env, store),
        ...workers.flatMap((service) => service?.loop ?? []),
        ...loopsOfPulls,
        ...features.flatMap((feature) => feature.loops ?? []),
      ];
      await runner.run(loops, signal, new HoldWatch(store));
    },
    async runForPulls(signal: AbortSignal): Promise<void> {
      const loops = [pulls.counter.loop, ...loopsOfPulls];
      await Promise.all([blobCache?.load(), runner.run(loops, signal)]);
    },
    async close(): Promise<void> {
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
