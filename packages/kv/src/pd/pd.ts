// The placement driver (PD): allocates timestamps and IDs, and tracks regions and stores. Stores in
// the same process call it directly; other callers use its handlers. A standalone PD writes to its
// own engine. In a replicated PD (see members/), the leader runs it.

import type { Env } from "@sampan/env";
import { gcLifeTimeMsDefault } from "../core/collection.ts";
import {
  baseVersion,
  type FactsReply,
  type FactsReport,
  type Leading,
  physicalMs,
  type Region,
  type RegionId,
  type StoreId,
  storeFeatures,
  type TimeReport,
  type Timestamp,
  type TimeVote,
} from "../core/index.ts";
import type { SafeRangesReport, SafeRangesResponse } from "../core/safe-ranges.ts";
import type { Engine, WriteBatch } from "../engine/engine.ts";
import { type Health, ServingStatus } from "../proto/health.ts";
import type { Keyspace } from "../proto/keyspacepb.ts";
import type { PD } from "../proto/pdpb.ts";
import type { ResourceManager } from "../proto/resource-manager.ts";
import { RecoveryCoordinator } from "../recovery/coordinator.ts";
import type { Handlers } from "../rpc/handlers.ts";
import type { RestoreCalls } from "../timestamps/restore-calls.ts";
import { Activity } from "./activity/activity.ts";
import { openClocks } from "./clocks.ts";
import { openClusterFacts } from "./cluster-facts.ts";
import { openClusterId } from "./cluster-id.ts";
import { type Etcd, openEtcd } from "./etcd/etcd.ts";
import { Features, readEnabledFeatures } from "./features.ts";
import { Collector } from "./gc/collector.ts";
import { GcLimit } from "./gc/gc-limit.ts";
import { MinResolvedTs, safeTsHandlers } from "./gc/min-resolved-ts.ts";
import { openSafePoints } from "./gc/safe-points.ts";
import { clusterHandlers } from "./grpc/cluster-handlers.ts";
import { externalTimestampHandlers } from "./grpc/external-timestamp.ts";
import { gcHandlers } from "./grpc/gc-handlers.ts";
import { Headers } from "./grpc/header.ts";
import { keyspaceHandlers } from "./grpc/keyspace-handlers.ts";
import { regionHandlers } from "./grpc/region-handlers.ts";
import { storeHandlers } from "./grpc/store-handlers.ts";
import { createHealthRoutes } from "./health/health-api.ts";
import { type HttpApiRequest, type HttpApiResponse, handleHttpApi } from "./http/http-api.ts";
import { handleKeyspaceApi } from "./http/keyspace-api.ts";
import { handleResetTimestamp } from "./http/reset-timestamp.ts";
import { openIds } from "./ids.ts";
import { openKeyspaces } from "./keyspaces.ts";
import { localRestoreCalls } from "./local-restore-calls.ts";
import { type PdMembers, standaloneMembers } from "./pd-members.ts";
import { type MapLoan, openRegions, type Regions } from "./regions.ts";
import { ResourceGroups } from "./resource-groups/resource-groups.ts";
import { resourceHandlers } from "./resource-groups/resource-handlers.ts";
import type { StoreCommands } from "./schedule/scheduler.ts";
import { openScheduling, type PlacementOptions } from "./schedule/scheduling.ts";
import { type DiskUsage, openStores, type StoreAddress, type StoreMessage } from "./stores.ts";

export type { GcRun } from "../core/collection.ts";
export type { DamagedRange, RecoveryStatus } from "../recovery/lost-stores.ts";
export type { RecoveryPlan } from "../recovery/recovery-api.ts";
export { readClusterId } from "./cluster-id.ts";
export type { HttpApiRequest, HttpApiResponse } from "./http/http-api.ts";
export { firstPart, lastPart } from "./http/route-table.ts";
export type { RuleStatus } from "./rules/rule-status.ts";
export type { MergeOptions } from "./schedule/merge-scheduler.ts";
export type { PlacementOptions } from "./schedule/scheduling.ts";
export type { SiteStatus } from "./sites.ts";
export type { StoreAddress } from "./stores.ts";

export interface PlacementDriverOptions {
  /** May be shared with a store; their keys do not overlap. */
  readonly engine: Engine;
  /** The advertised `http://host:port` URLs. Clients switch to these after their first call. */
  readonly clientUrls: readonly string[];
  /** If absent, the regions are read from the engine. */
  readonly regionMap?: MapLoan;
  /** If absent, PD is standalone. */
  readonly members?: () => PdMembers;
  /** If absent, each region has one replica. */
  readonly placement?: PlacementOptions;
  /**
   * False for a standalone node, which no other node can join. It raises the cluster version at
   * each start, so the previous release can still use its data.
   */
  readonly persistFeatures?: boolean;
  /**
   * Writes the batches as the last writes of this instance, and starts another one from the records.
   * Without it, PD cannot be rebuilt from the stores.
   */
  readonly replaceRecords?: (batches: Iterable<WriteBatch>) => Promise<void>;
}

/** A PD in this process. For a local store it implements the interface of `store/placement.ts`. */
export interface LocalPlacementDriver {
  /** Created when the engine was first used. */
  readonly clusterId: bigint;
  readonly etcd?: Etcd["client"];
  timestamp(): Promise<Timestamp>;
  exchangeTime(storeId: StoreId, vote: () => TimeVote): Promise<TimeReport>;
  exchangeFacts?(report: FactsReport): Promise<FactsReply>;
  allocateIds(count: number): Promise<readonly number[]>;
  safePoint(): Promise<Timestamp>;
  unfinishedRestore(): Promise<string | null>;
  readonly restores?: RestoreCalls;
  report(regions: readonly Region[], leader: StoreId, leading?: Leading): Promise<void>;
  reportSafeTs(storeId: StoreId, safeTs: Timestamp): Promise<void>;
  exchangeSafeRanges?(storeId: StoreId, report: SafeRangesReport): Promise<SafeRangesResponse>;
  begin(region: Region, storeId: StoreId): Promise<boolean>;
  region(id: RegionId): Promise<Region | null>;
  regionBefore(key: Uint8Array): Promise<Region | null>;
  firstLeader(): Promise<StoreId | null>;
  addressOf(storeId: StoreId): Promise<string | null>;
  beat(
    storeId: StoreId,
    disk?: DiskUsage,
    slowScore?: number,
    cutFromPd?: readonly StoreId[],
  ): Promise<void>;
  raiseGeneration(storeId: StoreId, generation: bigint): Promise<bigint>;
  clusterVersion(): number;
  /**
   * Waits until no other store can be running a release before 0.6.0. A store in this process must not
   * open before that. If there is something to wait for, `listen` is called, so that stores can report.
   */
  untilUpgraded(listen: () => Promise<unknown>, signal: AbortSignal): Promise<void>;
  /** True if a large region map or a rebuild may cause long garbage collections. */
  expectsPauses?(): boolean;
  /** Registers a store, so that clients can find it. */
  register(store: StoreAddress): Promise<void>;
  /** Connects a store, so that PD can send it operators and splits. */
  attach(storeId: StoreId, commands: StoreCommands): void;
  /** Runs the scheduler and GC, and expires leases until the signal is aborted. */
  run(signal: AbortSignal): Promise<void>;
  /** Saves the history and the heat map, and records no more. A leader calls it before it resigns. */
  saveHistory?(): Promise<void>;
  /** The gRPC handlers, by service name in `proto`. */
  readonly handlers: Etcd["handlers"] & {
    readonly PD: Handlers<typeof PD.methods>;
    readonly Keyspace: Handlers<typeof Keyspace.methods>;
    readonly ResourceManager: Handlers<typeof ResourceManager.methods>;
    readonly Health: Handlers<typeof Health.methods>;
  };
  /** Handles an HTTP API request. */
  page(question: HttpApiRequest): Promise<HttpApiResponse>;
  /** Call this before closing the engine. */
  close(): Promise<void>;
}

/** A store attaches once it leads a region. An election takes up to 2 s, and may be repeated. */
const attachMsMax = 10_000;
const attachPollMs = 20;
/** With more, a garbage collection on a busy machine can outlast an election timeout. */
const manyRegions = 250_000;

/** Passes a split to the store that leads the region. */
function splitAtLeader(
  env: Env,
  regions: Pick<Regions, "leaderOf" | "reportedRegion">,
  commands: ReadonlyMap<StoreId, StoreCommands>,
): StoreCommands["split"] {
  return async (region, keys) => {
    const leading = () => commands.get(regions.leaderOf(region)?.storeId ?? 0);
    // Just after a bootstrap or a PD restart, the leader's store may not be attached yet.
    const until = env.clock.monotonic() + attachMsMax;
    while (leading() === undefined && env.clock.monotonic() < until) {
      await env.clock.sleep(attachPollMs);
    }
    if (regions.reportedRegion(region) !== null) return await leading()?.split(region, keys);
    // A new PD leader takes a while to hear of every region, so any of the peers may lead it.
    await Promise.all(
      region.peers.map(({ storeId }) => commands.get(storeId)?.split(region, keys)),
    );
  };
}

/** Opens PD from the engine's records. Fails with an `IoError`, such as `corrupt`. */
export async function createPlacementDriver(
  env: Env,
  {
    engine,
    clientUrls,
    members = standaloneMembers(clientUrls),
    persistFeatures = true,
    placement,
    regionMap,
    replaceRecords,
  }: PlacementDriverOptions,
): Promise<LocalPlacementDriver> {
  const clusterId = await openClusterId(env, engine);
  const ids = await openIds(engine);
  const regions = await openRegions(env.clock, engine, regionMap);
  const stores = await openStores(engine);
  const features = new Features(
    env,
    { engine, stores, members, persist: persistFeatures },
    await readEnabledFeatures(engine),
  );
  const facts = await openClusterFacts(env, { engine, ids, regions, stores });
  const keyspaces = await openKeyspaces(engine);
  const { oracle, time, ttl, votes } = await openClocks(env, engine, stores);
  const safePoints = await openSafePoints(engine, time);

  const commands = new Map<StoreId, StoreCommands>();
  const split = splitAtLeader(env, regions, commands);
  const attach = (storeId: StoreId, given: StoreCommands) => void commands.set(storeId, given);
  const nowMs = () => time.nowMs();
  const parts = { commands, engine, facts, features, ids, nowMs, regions, stores, time, votes };
  const isRecovering = (): boolean => recovery.lostStores.isRunning;
  const scheduling = await openScheduling(env, { ...parts, isRecovering }, placement);
  const { isStandalone, replicas, scheduler } = scheduling;
  const timestampMs = () => Math.max(oracle.wallMs(), physicalMs(oracle.last));
  // Clients compare this with a timestamp, which may be ahead of the clock after a restore.
  const heardAtMs = ({ id }: Pick<StoreMessage, "id">) =>
    replicas === 1 ? null : timestampMs() - scheduler.silenceMs(Number(id));
  const headers = new Headers(clusterId);
  const etcd = await openEtcd(env, { clusterId, members, engine, safePoints });
  const resolved = new MinResolvedTs(env.clock, stores);
  const gcLimit = new GcLimit(
    env.clock,
    (id) => stores.byId(BigInt(id)) != null && !stores.hasLeft(BigInt(id)),
  );
  const recovering = { clusterId, etcd, headers, oracle, replaceRecords, scheduler };
  const recovery = new RecoveryCoordinator(env, { ...parts, ...recovering });
  const timestamp = async () => {
    await oracle.catchUp();
    return oracle.next();
  };
  const { gcLifeTimeMs: lifeTimeMs = gcLifeTimeMsDefault } = placement ?? {};
  const gc = { etcdKeys: etcd.keys, gcLimit, safePoints };
  const collector = await Collector.open(env, { ...parts, ...gc, lifeTimeMs, timestamp });
  const pages = {
    ...parts,
    ...scheduling,
    ...gc,
    clusterId,
    collector,
    members,
    recovery,
    resolved,
  };
  const observed = { ...pages, timestampMs };
  const activity = new Activity(env, { ...observed, keyspaces });
  const boundRoutes = { ...createHealthRoutes(env.clock, observed), ...activity.routes };
  return {
    clusterId,
    etcd: etcd.client,
    timestamp,
    exchangeTime: async (storeId, vote) => votes.exchange(storeId, vote()),
    exchangeFacts: (report) => facts.exchange(report),
    allocateIds: (count) => ids.allocate(count),
    safePoint: async () => safePoints.gc,
    ...localRestoreCalls(oracle, safePoints),
    report: (reported, leader, leading) => regions.report(reported, leader, leading),
    reportSafeTs: async (storeId, safeTs) => resolved.report(storeId, safeTs),
    exchangeSafeRanges: async (storeId, report) => gcLimit.exchange(storeId, report),
    begin: (region, storeId) => regions.begin(region, storeId),
    region: async (id) => regions.byId(id),
    regionBefore: async (key) => regions.before(key),
    firstLeader: async () => regions.leaderOf(regions.byKey(Buffer.alloc(0)))?.storeId ?? null,
    addressOf: async (storeId) => stores.byId(BigInt(storeId))?.address || null,
    beat: async (storeId, disk, slowScore = 0, cutFromPd = []) => {
      scheduler.heard(storeId);
      stores.reportHealth(BigInt(storeId), slowScore, cutFromPd.map(BigInt));
      if (disk !== undefined) stores.reportDisk(BigInt(storeId), disk);
      activity.requests.report(storeId, disk ?? {});
      await features.admit(BigInt(storeId), { supported: storeFeatures });
    },
    clusterVersion: () => features.version,
    untilUpgraded: async (listen, signal) => {
      if (features.version >= baseVersion || stores.all().length <= 1) return;
      await listen();
      await features.untilBase(signal);
    },
    expectsPauses: () => regions.count > manyRegions || recovery.awaitsRebuild,
    raiseGeneration: (storeId, generation) => stores.raiseGeneration(BigInt(storeId), generation),
    run: async (signal) => {
      await Promise.all(
        [scheduling, etcd, time, ttl, activity, collector].map((part) => part.run(signal)),
      );
    },
    saveHistory: () => activity.stop(),
    register: async (store) => {
      const register = () => stores.register(store, env.clock.now());
      await features.admit(BigInt(store.id), { supported: storeFeatures, register });
    },
    attach,
    handlers: {
      PD: {
        ...clusterHandlers({ headers, stores, oracle, members, heardAtMs }),
        ...regionHandlers({ facts, headers, regions, scatters: scheduler.scatters, split }),
        ...externalTimestampHandlers({ engine, headers, oracle }),
        ...gcHandlers({ collector, headers, safePoints }),
        SyncRecovery: (request) => recovery.sync(request),
        ...safeTsHandlers(headers, resolved, gcLimit),
        ...storeHandlers(env, { ...parts, activity, headers, scheduler, attach, isStandalone }),
      },
      Keyspace: keyspaceHandlers(headers, keyspaces),
      ResourceManager: resourceHandlers(env.clock, new ResourceGroups(etcd.keys)),
      ...etcd.handlers,
      Health: { Check: () => ({ status: ServingStatus.serving }) },
    },
    page: async (question) =>
      (await handleKeyspaceApi({ keyspaces, nowMs }, question)) ??
      (await handleResetTimestamp(oracle, question)) ??
      handleHttpApi({ ...pages, boundRoutes }, question),
    close: () => oracle.close(),
  };
}
