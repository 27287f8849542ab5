// A store without data or Raft. It has the real store's client for PD, and makes an idle store's periodic
// calls at the same intervals. It ignores operators.

import { createHash } from "node:crypto";
import { setMaxListeners } from "node:events";
import { type Env, IoError } from "@sampan/env";
import { runPeriodically } from "@sampan/env/async";
import { createGrpcTransport, openPdClient } from "@sampan/kv/client";
import { noStats, type Region, type StoreId } from "@sampan/kv/core";
import { pdpb } from "@sampan/kv/proto";
import { connectPlacement, type RemotePlacement } from "@sampan/kv/store";
import { type Layout, replicaCount } from "./layout.ts";

const leading = { term: 6, pending: [], stats: { ...noStats, mebibytes: 64, keys: 300_000 } };
const disk = { capacity: 4n << 40n, available: 2n << 40n };
const noKey = Buffer.alloc(0);
/** As in the store's reports of safe ranges. */
const joinedMax = 512;
/** As in the store's offers for a rebuild. */
const offerBytesPerMs = 100;

/** If this process lacks CPU time, further calls are skipped, so that they do not all time out. */
const runningMax = 32;

/** Counts the periodic tasks of all stores. */
export interface Tasks {
  running: number;
  done: number;
  duePerSecond: number;
}

export interface LightOptions {
  readonly tasks: Tasks;
  readonly id: StoreId;
  readonly address: string;
  readonly endpoints: readonly string[];
  readonly layout: Layout;
  readonly signal: AbortSignal;
}

export interface LightStore {
  readonly placement: RemotePlacement;
  /** `requests` is the number of reads, and of writes, in the last window. */
  report(region: Region, requests?: number): Promise<void>;
  /** Sends the safe ranges of all its regions without the usual pauses. */
  sendSafeRanges(): Promise<void>;
  /** True if PD has all of them. */
  isSettled(): boolean;
  /** Until this is called, the store sends only heartbeats, so that the set-up takes less time. */
  startPeriodicCalls(): void;
}

export async function startLightStore(env: Env, options: LightOptions): Promise<LightStore> {
  const { address, endpoints, id, tasks } = options;
  // Adding a listener takes longer the more a signal has.
  const own = new AbortController();
  const { signal } = own;
  setMaxListeners(0, signal);
  options.signal.addEventListener("abort", () => own.abort());
  const client = openPdClient(env, createGrpcTransport(), { endpoints, signal });
  const placement = await connectPlacement(env, client, signal);
  await placement.register({ id, address, statusAddress: "", labels: [] });
  const every = (intervalMs: number, call: () => unknown): Promise<void> => {
    tasks.duePerSecond += 1_000 / intervalMs;
    const run = async (): Promise<void> => {
      if (tasks.running >= runningMax) return;
      tasks.running += 1;
      await Promise.resolve(call()).finally(() => tasks.running--);
      tasks.done += 1;
    };
    return repeat(env, intervalMs, run, signal);
  };
  const ranges = safeRanges(placement, options);
  const facts = {
    storeId: id,
    apiVersion: "v1",
    held: "transactional",
    wanted: null,
    vote: 0,
  } as const;
  const sync = { clusterId: placement.clusterId, storeId: BigInt(id), copyDigest: noKey };
  let timestamp = await placement.timestamp();
  const commands = { split: async () => undefined, applyOperator: async () => undefined };
  void placement.run(commands, signal).finally(() => client.close());
  void repeat(env, 2_000, () => placement.beat(id, disk), signal);
  const startPeriodicCalls = () =>
    void Promise.all([
      every(1_000, async () => {
        timestamp = await placement.timestamp();
        await placement.reportSafeTs?.(id, timestamp);
      }),
      every(2_000, () => placement.exchangeFacts?.({ ...facts, hasStrays: false, isWrite: false })),
      every(2_000, async () => {
        const { copy } = await client.reach(({ pd }, signal) => pd.SyncRecovery(sync, { signal }));
        if (copy.length > 0) sync.copyDigest = createHash("sha256").update(copy).digest();
      }),
      every(3_000, () =>
        placement.exchangeTime?.(id, () => ({ wallMs: Date.now(), earliestMs: Date.now() })),
      ),
      every(5_000, () => ranges.exchange(timestamp)),
      every(10_000, () => placement.safePoint()),
      every(10_000, () => placement.unfinishedRestore()),
    ]);
  return {
    placement,
    startPeriodicCalls,
    isSettled: ranges.isSettled,
    async sendSafeRanges() {
      while (!ranges.isSettled()) await ranges.exchange(++timestamp);
    },
    report(region, requests = 0) {
      if (requests === 0) return placement.report([region], id, leading);
      const flow = { bytes: 200 * requests, keys: requests, queries: requests, hotDegree: 0 };
      const stats = { ...leading.stats, read: flow, write: flow };
      return placement.report([region], id, { ...leading, stats });
    },
  };
}

function repeat(
  env: Env,
  intervalMs: number,
  call: () => unknown,
  signal: AbortSignal,
): Promise<void> {
  const run = async (): Promise<void> => {
    try {
      await call();
    } catch (error) {
      if (!signal.aborted && !(error instanceof IoError)) throw error;
    }
  };
  return runPeriodically(
    env.clock,
    { intervalMs, delayMs: env.random.int(intervalMs), run },
    signal,
  );
}

function safeRanges(placement: RemotePlacement, { id, layout }: LightOptions) {
  const led = layout.positions(id, 0);
  let acknowledged = { count: 0, reportTs: 0n };
  return {
    isSettled: () => acknowledged.count === led.length,
    async exchange(reportTs: bigint): Promise<void> {
      const { count, reportTs: previousTs } = acknowledged;
      const joined = led.slice(count, count + joinedMax).map((at) => {
        const { endKey, startKey } = layout.region(at);
        return { startKey, endKey: endKey ?? noKey };
      });
      const idle = { left: [], timestamp: reportTs, joined };
      const response = await placement.exchangeSafeRanges?.(id, {
        ranges: [],
        idle,
        reportTs,
        previousTs,
      });
      acknowledged = response?.hasIdle
        ? { count: count + joined.length, reportTs }
        : { count: 0, reportTs: 0n };
    },
  };
}

/** Offers the store's regions to a PD that has lost its data, until the signal is aborted. */
export async function startOffering(
  env: Env,
  options: LightOptions,
  clusterId: bigint,
): Promise<void> {
  const { address, id, signal } = options;
  const report = encodeReport(options);
  const client = openPdClient(env, createGrpcTransport(), options);
  let nextOfferMs = 0;
  let keepsOffer = false;
  const sync = async (): Promise<void> => {
    const isDue = performance.now() >= nextOfferMs;
    if (isDue) nextOfferMs = performance.now() + report.length / offerBytesPerMs;
    const offer = isDue && !keepsOffer ? { address, report } : null;
    const request = { clusterId, storeId: BigInt(id), offer };
    ({ keepsOffer } = await client.reach(({ pd }, signal) => pd.SyncRecovery(request, { signal })));
  };
  await sync();
  void repeat(env, 1_000, sync, signal).finally(() => client.close());
}

function encodeReport({ id: store, layout }: LightOptions): Buffer {
  const positions = Array.from({ length: replicaCount }, (_, peer) =>
    layout.positions(store, peer),
  ).flat();
  const replicas = positions.map((at) => {
    const { endKey, epoch, id, peers, startKey } = layout.region(at);
    return {
      region: {
        id: BigInt(id),
        startKey,
        endKey: endKey ?? noKey,
        regionEpoch: { confVer: BigInt(epoch.confVersion), version: BigInt(epoch.version) },
        peers: peers.map((peer) => ({ id: BigInt(peer.id), storeId: BigInt(peer.storeId) })),
      },
    };
  });
  return pdpb.StoreReport.encode({ replicas });
}
