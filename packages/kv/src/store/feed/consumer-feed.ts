// The change feed of one consumer.
//
//   apply.ts ── written rows ──┐
//                              ├─► queue ─► changes, then resolved timestamps
//   scans of missed keys ──────┘
//
// A replica's safe timestamp says that the engine shows every commit up to it. Every row that the engine
// shows has passed `observe`, or is found by a scan because it was there before or came in a table. So a
// safe timestamp that was read while no key was missed is resolved once the queue of that moment has been
// sent. Nothing here depends on Raft: leadership only decides which store does the work.

import { type Env, IoError } from "@sampan/env";
import { sleepUnlessAborted } from "@sampan/env/async";
import {
  type ActivityCursor,
  type DataRange,
  earliest,
  latest,
  type Region,
  type RegionId,
  type Timestamp,
  timestampMax,
} from "../../core/index.ts";
import { eachPut } from "../../engine/write-batch.ts";
import type { WriteObserver } from "../apply.ts";
import { awaitEarlierWrites } from "../garbage-index.ts";
import type { StoreMode } from "../key-mode/store-mode.ts";
import type { RegionBackend } from "../regions/region-backend.ts";
import type { StaleReads } from "../stale/stale-reads.ts";
import type { TxnScheduler } from "../transactional/txn-scheduler.ts";
import { undated } from "./bypass-marks.ts";
import type { FeedEvent, FeedRequest, ResolvedSpan } from "./change-feed.ts";
import { contains, needsScan, type ScanDeps, scanFeeds } from "./range-feed.ts";
import { commitTsOf, readChanges } from "./read-changes.ts";
import { type FeedStore, type RegionFeed, RegionFeeds } from "./region-feeds.ts";
import { RowQueue } from "./row-queue.ts";

export interface FeedDeps {
  readonly backend: Pick<RegionBackend, "activity" | "hasFailed" | "held" | "leads">;
  readonly keyMode: Pick<StoreMode, "excludes">;
  readonly scheduler: TxnScheduler;
  readonly stale: Pick<StaleReads, "refresh" | "times">;
  readonly limits: FeedLimits;
}

export interface FeedLimits {
  /** Further writes are left to a scan. As much again may be on its way to the consumer. */
  readonly queueBytesMax: number;
  /** Scans read this much between two sends of the queue. */
  readonly sliceBytes: number;
}

const sendIntervalMs = 250;
const resolveIntervalMs = 1_000;
/** A feed waits this many of those intervals for the date of a mark, which can take 10 s (mark-dates.ts). */
const dateWaitsMax = 15;
const spansPerEventMax = 1_024;

export class ConsumerFeed implements WriteObserver {
  readonly #env: Env;
  readonly #deps: FeedDeps;
  readonly #request: FeedRequest;
  readonly #feeds = new RegionFeeds();
  readonly #queue = new RowQueue();
  #checkpoint: Timestamp = 0n;
  /** An import began after this timestamp, so no later one is resolved. */
  #endTs = timestampMax;
  #dateWaits = 0;
  /** Resolves once all observed writes have ended. */
  #written: Promise<void> = Promise.resolve();
  #failure: unknown = null;
  readonly #store: FeedStore;
  readonly #scans: ScanDeps<RegionFeed>;
  readonly #cursor: ActivityCursor;
  /** The regions whose safe timestamp may have ceased to be that of the idle ones. */
  readonly #changed = new Set<RegionId>();

  constructor(env: Env, deps: FeedDeps, request: FeedRequest) {
    this.#env = env;
    this.#deps = deps;
    this.#request = request;
    const { activity, held, leads } = deps.backend;
    const { times } = deps.stale;
    this.#store = {
      regionOf: (id) => held.byId(id),
      leads,
      isIdle: (region) => times.isIdle(region.id) && this.#safeTs({ region }) > 0n,
      idleTs: () => times.idle.timestamp,
    };
    this.#scans = {
      clock: env.clock,
      applier: deps.scheduler.applier,
      safeTs: (feed) => this.#safeTs(feed),
      untilWritten: () => this.#untilWritten(),
      add: (_, key, record) => this.#queue.add(key, record),
      offer: (feed, key, record) => this.#offer(feed, key, record, deps.limits.queueBytesMax / 2),
    };
    this.#cursor = activity.follow();
    times.watchers.add(this.#changed);
  }

  close(): void {
    this.#cursor.close();
    this.#deps.stale.times.watchers.delete(this.#changed);
  }

  // hot path
  observe(batch: Buffer, written: Promise<void>): void {
    this.#written = written.catch(this.#fail);
    eachPut(batch, "write", this.#observeRow);
  }

  observeTable(range: DataRange, newestTs: Timestamp): void {
    this.#feeds.missRange(range, newestTs);
  }

  readonly #fail = (error: unknown): void => {
    this.#failure = error;
  };

  readonly #observeRow = (key: Buffer, record: Buffer): void => {
    const feed = this.#feeds.byKey(key);
    if (feed === null || commitTsOf(key) <= this.#feeds.resolvedTsOf(feed)) return;
    this.#offer(feed, key, record, this.#deps.limits.queueBytesMax);
  };

  /** Queues a row, or leaves it to the next scan. */
  #offer(feed: RegionFeed, key: Buffer, record: Buffer, queueBytesMax: number): void {
    if (contains(feed.missed, key)) return;
    if (this.#queue.bytes < queueBytesMax) this.#queue.add(key, record);
    else this.#feeds.miss(feed, key);
  }

  async *events(signal: AbortSignal): AsyncGenerator<FeedEvent> {
    const { clock } = this.#env;
    await awaitEarlierWrites(this.#deps.scheduler.applier.engine);
    for (let resolveAtMs = 0; !signal.aborted;) {
      const resolves = clock.monotonic() >= resolveAtMs;
      if (resolves) {
        resolveAtMs = clock.monotonic() + resolveIntervalMs;
        await this.#deps.stale.refresh();
        this.#updateRegions();
      }
      const startMs = clock.monotonic();
      const hasMore = await scanFeeds(
        this.#scans,
        this.#feeds.active,
        this.#deps.limits.sliceBytes,
      );
      // Scans take at most about half of the thread's time.
      const pauseMs = Math.min(hasMore ? clock.monotonic() - startMs : Infinity, sendIntervalMs);
      yield* this.#sendQueue();
      if (resolves) {
        // This is checked last, because versions may have been deleted during the reads.
        const end = await this.#findLoss();
        if (end !== null) return yield end;
        yield* this.#sendResolved();
      }
      await sleepUnlessAborted(clock, pauseMs, signal);
    }
  }

  #updateRegions(): void {
    const { backend } = this.#deps;
    if (backend.hasFailed()) throw new IoError("io", "the store's disk has failed");
    this.#checkpoint = this.#request.checkpoint();
    for (const id of this.#cursor.take()) this.#changed.add(id);
    this.#feeds.update(this.#changed, this.#store, this.#env.clock.monotonic());
    this.#changed.clear();
    for (const feed of this.#feeds.active) {
      feed.resolvedTs = latest(feed.resolvedTs, this.#checkpoint);
      if (!needsScan(feed)) feed.queuedTs = this.#safeTs(feed);
    }
  }

  /** Returns 0 unless the store leads exactly these keys, and knows how far they were collected. */
  #safeTs({ region }: { readonly region: Region }): Timestamp {
    const { backend, stale } = this.#deps;
    const isCurrent = backend.held.byId(region.id)?.epoch.version === region.epoch.version;
    return isCurrent && backend.leads(region) ? stale.times.safeTs(region.id) : 0n;
  }

  async *#sendQueue(): AsyncGenerator<FeedEvent> {
    const { keyMode, scheduler } = this.#deps;
    const pages = this.#queue.takePages();
    await this.#untilWritten();
    const deps = {
      engine: scheduler.applier.engine,
      isRaw: keyMode.excludes("transactional"),
      onGone: (key: Buffer) => this.#feeds.retract(key),
    };
    for (let page = pages.shift(); page !== undefined; page = pages.shift()) {
      for await (const changes of readChanges(deps, page)) yield { type: "changes", changes };
      if (pages.length > 0) await this.#env.clock.sleep(0);
    }
  }

  /** A failed write ends the feed, because its rows are in the queue and were not committed. */
  async #untilWritten(): Promise<void> {
    await this.#written;
    if (this.#failure !== null) throw this.#failure;
  }

  /** Returns the last event, if the store may have lost something that the consumer lacks. */
  async #findLoss(): Promise<FeedEvent | null> {
    const { backend, scheduler } = this.#deps;
    if (this.#request.endsAtBypass === true) {
      const { bypasses, deletions } = scheduler.applier;
      const { readsDeletions = false } = this.#request;
      this.#endTs = timestampMax;
      for (const marks of readsDeletions ? [bypasses] : [bypasses, deletions]) {
        const isDated = (await marks.latest()) !== undated;
        const mark = await marks.since(this.#checkpoint, () => scheduler.fetchTime());
        if (mark === null) continue;
        // The marks of other keys are left to their leaders, which may have dated them earlier.
        if (!marks.scopes.some(this.#checkpoint, (range) => this.#feeds.overlaps(range))) continue;
        this.#endTs = readsDeletions ? mark.afterTs : 0n;
        if (this.#endTs > this.#checkpoint) continue;
        // The date may turn out to be before the checkpoint. Until then, `#endTs` holds the feed back.
        this.#dateWaits += 1;
        if (!isDated && this.#dateWaits <= dateWaitsMax) return null;
        return { type: "collected", safePoint: mark.timestamp, isBypass: true };
      }
      this.#dateWaits = 0;
    }
    // The consumer may have moved its checkpoint, and the safe point with it, while it took the changes.
    this.#checkpoint = this.#request.checkpoint();
    const safePoint = scheduler.safePoint.value;
    if (safePoint <= this.#checkpoint) return null;
    const isLost = this.#feeds.below(safePoint).some((feed) => {
      const advances = feed.queuedTs > feed.resolvedTs || this.#feeds.idle.has(feed);
      return advances || backend.leads(feed.region);
    });
    return isLost ? { type: "collected", safePoint } : null;
  }

  *#sendResolved(): Generator<FeedEvent> {
    const fromTs = this.#checkpoint;
    const spans: ResolvedSpan[] = [];
    for (const feed of this.#feeds.active) {
      const resolvedTs = earliest(feed.queuedTs, this.#endTs);
      if (resolvedTs <= latest(feed.resolvedTs, fromTs)) continue;
      feed.resolvedTs = resolvedTs;
      spans.push({ region: feed.region, fromTs, resolvedTs });
    }
    const { readsIdle = false } = this.#request;
    const idle = readsIdle ? this.#feeds.resolveIdle(this.#store, this.#endTs) : null;
    if (idle !== null) yield idle;
    while (spans.length > 0) yield { type: "resolved", spans: spans.splice(0, spansPerEventMax) };
  }
}
