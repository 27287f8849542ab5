// Advances the safe points on PD's leader, in the steps of TiDB's GC worker. First the txn safe point
// forbids older reads. The GC safe point follows once every client has noticed, and once the stores have
// resolved the locks below it, whose outcome may be recorded only in old versions (gc-limit.ts).
//
// Ages are measured in PD's running time, so no wrong clock can shorten the history.
//
// PD never takes GC back from another program by itself. It cannot tell one that is gone from one that
// is stopped or has paused its GC, and only that program knows how much history it needs.

import {
  type Env,
  err,
  errorMessage,
  IoError,
  ok,
  RecentLeaps,
  type Result,
  skewMsMax,
} from "@sampan/env";
import { Mutex, runPeriodically } from "@sampan/env/async";
import {
  clientCacheMs,
  collectorLifeTimeMs,
  type GcPause,
  type GcRun,
  type GcStatus,
  gcLifeTimeMsDefault,
  tidbServersFolder,
  tidbStartedKey,
} from "../../core/collection.ts";
import {
  collectionVersion,
  composeTimestamp,
  earliest,
  physicalMs,
  restoreMarksOf,
  type Timestamp,
} from "../../core/index.ts";
import { isLogRestoreBarrier } from "../../core/restore-barriers.ts";
import type { Engine } from "../../engine/engine.ts";
import type { ClusterTime } from "../../timestamps/cluster-time.ts";
import type { EtcdKeys } from "../etcd/etcd.ts";
import type { Features } from "../features.ts";
import type { Regions } from "../regions.ts";
import type { Barrier } from "./barriers.ts";
import {
  inferOwnership,
  longestLifeTimeMs,
  type Ownership,
  type Progress,
  readOwnership,
  readProgress,
  writeOwnership,
  writeProgress,
} from "./collector-records.ts";
import { describeGc, describeHolder, describePause, type GcFacts } from "./collector-text.ts";
import type { GcLimit } from "./gc-limit.ts";
import type { SafePoints } from "./safe-points.ts";

export interface CollectorDeps {
  readonly engine: Engine;
  readonly etcdKeys: EtcdKeys;
  readonly features: Pick<Features, "version">;
  readonly gcLimit: Pick<GcLimit, "current">;
  readonly regions: Pick<Regions, "isBootstrapped">;
  readonly safePoints: SafePoints;
  readonly time: ClusterTime;
  readonly timestamp: () => Promise<Timestamp>;
  /** Null turns the automatic rounds off. */
  readonly lifeTimeMs: number | null;
}

/** The options of `sampan kv gc`. */
export interface RunOptions {
  /** Replaces the life time, and applies in the first period too. */
  readonly keepMs: number | null;
  /** Does not wait for an upgrade or a doubted clock. */
  readonly force: boolean;
  readonly takeOver: boolean;
}

const tickMs = 10_000;
const roundMs = 60_000;
/** A registry of 0.6.0 sets its service safe point to its target. Another one may then move it. */
const registryGapMsMax = 30_000;

export class Collector {
  readonly #env: Env;
  readonly #deps: CollectorDeps;
  readonly #mutex = new Mutex();
  readonly #timestamps: RecentLeaps;
  /** The txn safe points that the GC safe point has yet to reach, and when they were first seen. */
  readonly #settling: { readonly safePoint: Timestamp; readonly atMs: number }[] = [];
  #ownership: Ownership;
  #isOwnershipStored: boolean;
  /** The monotonic time at which the first period would have begun if PD had never stopped. */
  #sinceMs: number;
  #nextRoundMs: number;

  private constructor(env: Env, deps: CollectorDeps, stored: Ownership | null, progress: Progress) {
    this.#env = env;
    this.#deps = deps;
    this.#timestamps = new RecentLeaps(env.clock, progress.timestamps);
    this.#ownership = stored ?? inferOwnership(deps.safePoints);
    this.#isOwnershipStored = stored !== null;
    this.#sinceMs = env.clock.monotonic() - progress.ranMs;
    this.#nextRoundMs = env.clock.monotonic() + roundMs;
  }

  static async open(env: Env, deps: CollectorDeps): Promise<Collector> {
    return new Collector(
      env,
      deps,
      await readOwnership(deps.engine),
      await readProgress(deps.engine),
    );
  }

  /** Runs until the signal is aborted. */
  run(signal: AbortSignal): Promise<void> {
    const { clock, log } = this.#env;
    const run = () =>
      this.#mutex
        .run(() => this.#tick())
        .catch((error: unknown) => {
          if (!(error instanceof IoError)) throw error;
          log.debug("cannot advance the GC safe point yet", { error: errorMessage(error) });
        });
    return runPeriodically(clock, { intervalMs: tickMs, delayMs: tickMs, run }, signal);
  }

  status(): GcStatus {
    const { gc, txn } = this.#deps.safePoints;
    const holders = this.#barriers().filter(({ timestamp }) => timestamp <= txn);
    const status = {
      safePointMs: txn === 0n ? null : physicalMs(txn),
      gcSafePointMs: gc === 0n ? null : physicalMs(gc),
      lifeTimeMs: this.#lifeTimeMs(),
      pause: this.#pauses()[0] ?? null,
      holders: holders.map(({ id }) => id),
    };
    return { ...status, summary: describeGc(status, this.#facts()) };
  }

  /** Advances the txn safe point now, or returns why it must not. */
  runNow({ force, keepMs, takeOver }: RunOptions): Promise<Result<GcRun, string>> {
    return this.#mutex.run(async () => {
      const { etcdKeys } = this.#deps;
      const waived: GcPause[] = [];
      if (keepMs !== null) waived.push("off", "first-period");
      if (force) waived.push("upgrade", "clock");
      if (takeOver && !this.#isTidbRunning()) {
        await etcdKeys.delete(tidbStartedKey);
        await this.#setOwnership({ owner: "pd", registryLifeTimeMs: 0 });
      }
      const pause = this.#pauses().find((each) => !waived.includes(each));
      const limitedBy = pause === undefined ? null : describePause(pause, this.#facts());
      if (pause === "first-period") return ok({ ...this.status(), hasAdvanced: false, limitedBy });
      if (limitedBy !== null) return err(limitedBy);
      await this.#observe();
      const outcome = await this.#advance(keepMs ?? this.#lifeTimeMs() ?? gcLifeTimeMsDefault);
      this.#env.log.info("garbage collection was run on request", { keepMs, ...outcome });
      return ok({ ...this.status(), ...outcome });
    });
  }

  /** Call this before a client's request to advance the safe point, even one that will be refused. */
  async noteAdvance(target: Timestamp): Promise<void> {
    const isByRegistry = this.#barriers().some(
      ({ id, timestamp }) =>
        collectorLifeTimeMs(id) !== null &&
        Math.abs(physicalMs(timestamp) - physicalMs(target)) <= registryGapMsMax,
    );
    // Legacy clients send 0 to read the safe point. TiDB is known by its key, which can be deleted.
    if (target === 0n || isByRegistry || this.#hasTidb()) return;
    await this.#mutex.run(() => this.#setOwnership({ owner: "other-program" }));
  }

  /** A restore may be over before the next tick. */
  noteBarrier(id: string): void {
    if (isOfRestore(id)) this.#sinceMs = this.#env.clock.monotonic();
  }

  /** A registry that used to collect reports that it has left GC to PD. */
  noteRegistry(): Promise<void> {
    return this.#mutex.run(async () => {
      if (this.#ownership.owner === "unknown") await this.#setOwnership({ owner: "pd" });
    });
  }

  async #tick(): Promise<void> {
    if (!this.#deps.regions.isBootstrapped) return;
    const nowMs = this.#env.clock.monotonic();
    const askedMs = longestLifeTimeMs(this.#barriers());
    await this.#setOwnership({
      ...(askedMs > 0 && { registryLifeTimeMs: askedMs }),
      ...(this.#hasTidb() && this.#ownership.owner === "unknown" && { owner: "pd" }),
    });
    // This follows the stored ownership, which expired barriers are evidence for.
    await this.#deps.safePoints.tidyBarriers();
    const pauses = this.#pauses();
    const has = (...some: GcPause[]): boolean => some.some((pause) => pauses.includes(pause));
    if (has("tidb", "other-program", "restore", "upgrade")) this.#sinceMs = nowMs;
    if (!has("tidb", "other-program", "restore")) await this.#release();
    if (nowMs < this.#nextRoundMs) return;
    this.#nextRoundMs = nowMs + roundMs;
    await this.#observe();
    const lifeTimeMs = this.#lifeTimeMs();
    if (this.#pauses().length === 0 && lifeTimeMs !== null) await this.#advance(lifeTimeMs);
  }

  async #observe(): Promise<void> {
    const { engine, timestamp } = this.#deps;
    const periodMs = Math.max(this.#lifeTimeMs() ?? 0, gcLifeTimeMsDefault);
    this.#timestamps.observe(physicalMs(await timestamp()), periodMs);
    await writeProgress(engine, { ranMs: this.#ranMs(), timestamps: this.#timestamps.history });
  }

  async #advance(keepMs: number): Promise<Pick<GcRun, "hasAdvanced" | "limitedBy">> {
    const { safePoints } = this.#deps;
    const target = composeTimestamp(this.#timestamps.timeBefore(keepMs), 0);
    const { after, before, blocker } = await safePoints.advanceTxn(target);
    await this.#release();
    const hasAdvanced = after > before;
    if (blocker !== null) return { hasAdvanced, limitedBy: describeHolder(blocker.id) };
    const leapt = "the time for which PD was stopped, or which its clock skipped, does not count";
    return { hasAdvanced, limitedBy: this.#timestamps.totalMs(keepMs) > 0 ? leapt : null };
  }

  /** Moves the GC safe point after the txn safe point. */
  async #release(): Promise<void> {
    const { gcLimit, safePoints } = this.#deps;
    const settling = this.#settling;
    const nowMs = this.#env.clock.monotonic();
    const safePoint = safePoints.txn;
    if (settling.at(-1)?.safePoint !== safePoint) settling.push({ safePoint, atMs: nowMs });
    const index = settling.findLastIndex(({ atMs }) => nowMs - atMs >= clientCacheMs);
    const settled = settling[index];
    if (settled === undefined) return;
    settling.splice(0, index);
    await safePoints.advanceGc(earliest(settled.safePoint, gcLimit.current?.safeTs ?? 0n));
  }

  /** Returns every reason not to advance, the most lasting first. */
  #pauses(): GcPause[] {
    const { features, lifeTimeMs, time } = this.#deps;
    const holds: Record<GcPause, boolean> = {
      tidb: this.#hasTidb(),
      "other-program": this.#ownership.owner !== "pd",
      off: lifeTimeMs === null,
      restore: this.#barriers().some(({ id }) => isOfRestore(id)),
      upgrade: features.version < collectionVersion,
      // Without an agreement of the stores, the cluster's time leaves out the leaps that are in doubt.
      clock: time.agreedMs() === null && Math.abs(this.#env.clock.now() - time.nowMs()) > skewMsMax,
      "first-period": this.#ranMs() < (this.#lifeTimeMs() ?? 0),
    };
    return (Object.keys(holds) as GcPause[]).filter((pause) => holds[pause]);
  }

  async #setOwnership(changes: Partial<Ownership>): Promise<void> {
    const before = this.#ownership;
    const next = { ...before, ...changes };
    const isSame =
      next.owner === before.owner && next.registryLifeTimeMs === before.registryLifeTimeMs;
    if (isSame && this.#isOwnershipStored) return;
    await writeOwnership(this.#deps.engine, next);
    this.#ownership = next;
    this.#isOwnershipStored = true;
    if (next.owner === before.owner) return;
    this.#env.log.info("the program that manages garbage collection has changed", {
      now: next.owner,
    });
  }

  #facts(): GcFacts {
    return {
      isTidbRunning: this.#isTidbRunning(),
      waitMs: (this.#lifeTimeMs() ?? 0) - this.#ranMs(),
    };
  }

  #lifeTimeMs(): number | null {
    const { lifeTimeMs } = this.#deps;
    return lifeTimeMs === null ? null : Math.max(lifeTimeMs, this.#ownership.registryLifeTimeMs);
  }

  #ranMs(): number {
    return Math.floor(this.#env.clock.monotonic() - this.#sinceMs);
  }

  #barriers(): readonly Barrier[] {
    return this.#deps.safePoints.barriers();
  }

  #hasTidb(): boolean {
    return this.#deps.etcdKeys.get(tidbStartedKey) !== null || this.#isTidbRunning();
  }

  #isTidbRunning(): boolean {
    return this.#deps.etcdKeys.list(`${tidbServersFolder}/`).length > 0;
  }
}

function isOfRestore(barrierId: string): boolean {
  return isLogRestoreBarrier(barrierId) || restoreMarksOf([barrierId]).length > 0;
}
