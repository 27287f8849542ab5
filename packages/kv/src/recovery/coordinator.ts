// PD's side of disaster recovery. It answers the stores' periodic call: with a copy of its data
// and the steps of a recovery, or, if it has no data itself, by keeping what they offer.

import { type Env, IoError, type Result } from "@sampan/env";
import { Mutex, SingleFlight } from "@sampan/env/async";
import { BoundedCache } from "@sampan/env/cache";
import { composeTimestamp, latest, type StoreId } from "../core/index.ts";
import type { Engine, WriteBatch } from "../engine/engine.ts";
import type { Etcd } from "../pd/etcd/etcd.ts";
import type { Headers } from "../pd/grpc/header.ts";
import { Pacer } from "../pd/pacer.ts";
import { rebuildBatches } from "../pd/rebuild-batches.ts";
import { memberPrefix, readNumber, rebuildsKey, regionPrefix } from "../pd/records.ts";
import type { Draft } from "../proto/codec.ts";
import type { RecoverySyncRequest, RecoverySyncResponse } from "../proto/pdpb/recovery.ts";
import type { TimestampOracle } from "../timestamps/timestamp-oracle.ts";
import { LostStores, type LostStoresDeps } from "./lost-stores.ts";
import { digestOf, encodePdCopy, readRecordsExcept } from "./pd-copy.ts";
import { type Obstacle, type Offer, planRebuild, putRebuild, type Rebuild } from "./rebuild.ts";
import { offerBytesPerMs, ReportReader } from "./reports.ts";

export interface CoordinatorDeps extends LostStoresDeps {
  readonly clusterId: bigint;
  readonly engine: Engine;
  readonly etcd: Pick<Etcd, "current">;
  readonly headers: Headers;
  readonly oracle: TimestampOracle;
  /** See `PlacementDriverOptions.replaceRecords`. */
  readonly replaceRecords: ((batches: Iterable<WriteBatch>) => Promise<void>) | undefined;
}

/** A store repeats a small offer every second, so after this long it has stopped. */
const offerMs = 7_000;
const planStepsPerTurn = 5_000;
const offersMax = 1_024;
/** All stores get the same copy for this long. A rebuild's margins cover far more than that. */
const copyMs = 1_000;

interface EncodedCopy {
  readonly copy: Buffer;
  readonly digest: Buffer;
}

export class RecoveryCoordinator {
  readonly lostStores: LostStores;
  readonly #env: Env;
  readonly #deps: CoordinatorDeps;
  /** By cluster and store ID, with the monotonic time of arrival. */
  readonly #offers = new Map<string, Offer & { readonly atMs: number }>();
  /** A plan needs much memory, so only one is made at a time. */
  readonly #planning = new Mutex();
  readonly #copying = new SingleFlight<null, EncodedCopy>();
  readonly #lastCopy: BoundedCache<"copy", EncodedCopy>;
  /** The number of plans and rebuilds that are under way. */
  #running = 0;
  /** It is read once, because a rebuild ends this PD instance. */
  #rebuilds: bigint | null = null;

  constructor(env: Env, deps: CoordinatorDeps) {
    this.#env = env;
    this.#deps = deps;
    this.#lastCopy = new BoundedCache({ max: 1, clock: env.clock, ttlMs: copyMs });
    this.lostStores = new LostStores(env, deps);
  }

  /** True if no store has ever joined this PD, so that a rebuild destroys nothing. */
  get isEmpty(): boolean {
    const { regions, replaceRecords, stores } = this.#deps;
    return replaceRecords !== undefined && !regions.isBootstrapped && stores.all().length === 0;
  }

  get awaitsRebuild(): boolean {
    return this.#offers.size > 0 && this.isEmpty;
  }

  async sync(request: RecoverySyncRequest): Promise<Draft<RecoverySyncResponse>> {
    const { clusterId, engine, headers, oracle, stores } = this.#deps;
    const storeId = Number(request.storeId);
    if (request.clusterId !== clusterId) {
      return { clusterId, ...(this.isEmpty && this.#takeOffer(request)) };
    }
    if (stores.isLost(request.storeId)) return { clusterId, isLost: true };
    this.#rebuilds ??= (await readNumber(engine, rebuildsKey)) ?? 0n;
    if (request.rebuilds > this.#rebuilds) {
      const isMember = stores.byId(request.storeId) !== null && !stores.hasLeft(request.storeId);
      if (isMember && headers.retire(superseded)) this.#env.log.error(superseded);
      return { clusterId };
    }
    const { report, round } = request;
    const reader = new ReportReader((id) => this.#deps.regions.byId(id));
    const reported = report === null ? null : { round, state: reader.read(storeId, report) };
    const orders = await this.lostStores.sync(storeId, reported);
    const { copy, digest } = this.#lastCopy.get("copy") ?? (await this.#encodeCopy());
    const timestamp = latest(oracle.last, composeTimestamp(oracle.wallMs(), 0));
    return { ...orders, clusterId, timestamp, ...(!digest.equals(request.copyDigest) && { copy }) };
  }

  /** PD must be empty. */
  planRebuild(lost: readonly StoreId[]): Promise<Result<Rebuild, Obstacle>> {
    this.#running += 1;
    return this.#planning
      .run(() =>
        planRebuild(this.#freshOffers(), lost, new Pacer(this.#env.clock, planStepsPerTurn)),
      )
      .finally(() => this.#running--);
  }

  /**
   * Replaces all records but those of the members, atomically. This PD instance then ends. Returns false
   * if PD is no longer empty. Fails with an `IoError` if the leader changes.
   */
  async rebuild(rebuild: Rebuild): Promise<boolean> {
    const { engine, oracle, replaceRecords } = this.#deps;
    const old = await readRecordsExcept(engine, [memberPrefix, regionPrefix]);
    if (!this.isEmpty) return false;
    const batches = rebuildBatches(rebuild.regions, (last) => {
      for (const { key } of old) last.delete("raft", key);
      putRebuild(last, rebuild, oracle.last);
    });
    this.#running += 1;
    try {
      await replaceRecords?.(batches);
    } catch (error) {
      if (!(error instanceof IoError)) throw error;
      const cause = `the rebuild of the placement driver was interrupted: ${error.message}`;
      const failure = new IoError(error.code, `${cause}; run sampan kv recover again`, error);
      this.#env.log.warn(failure.message);
      throw failure;
    } finally {
      this.#running -= 1;
    }
    this.#env.log.warn("rebuilt the placement driver from the stores", {
      cluster: `${rebuild.clusterId}`,
      stores: rebuild.survivors.join(","),
    });
    return true;
  }

  #encodeCopy(): Promise<EncodedCopy> {
    return this.#copying.run(null, async () => {
      const copy = await encodePdCopy(this.#deps.engine, this.#deps.etcd.current());
      const encoded = { copy, digest: digestOf(copy) };
      this.#lastCopy.set("copy", encoded);
      return encoded;
    });
  }

  #takeOffer({
    clusterId,
    offer: sent,
    storeId,
  }: RecoverySyncRequest): Draft<RecoverySyncResponse> {
    const count = this.#freshOffers().length;
    const name = `${clusterId} ${storeId}`;
    // Receiving large offers again and again would take most of the time of a rebuild.
    const kept = this.#running > 0 ? this.#offers.get(name) : undefined;
    const offer = sent ?? kept ?? null;
    if (offer !== null && (count < offersMax || this.#offers.has(name))) {
      const atMs = this.#env.clock.monotonic();
      this.#offers.set(name, { ...offer, clusterId, storeId: Number(storeId), atMs });
    }
    return { awaitsRebuild: storeId !== 0n || count > 0, keepsOffer: kept !== undefined };
  }

  #freshOffers(): readonly Offer[] {
    const sinceMs = this.#env.clock.monotonic() - offerMs;
    for (const [name, { atMs, report }] of this.#offers) {
      if (atMs + (3 * report.length) / offerBytesPerMs < sinceMs) this.#offers.delete(name);
    }
    return [...this.#offers.values()];
  }
}

const superseded =
  "this placement driver has been replaced by sampan kv recover: stop it and move its data away";
