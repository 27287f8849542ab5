// The garbage collector: deletes unreferenced content while pushes continue. It processes the
// queues that transactions append to (content/gc/work-queue.ts) and never scans all content:
//
//   freed      references were removed          mark phase immediately
//   linked     a blob was uploaded or mounted   mark phase after the grace period
//   condemned  marked by the mark phase         delete phase after the grace period, unless it is urgent
//
// Any number of processes may run it: their transactions conflict, and one of them commits. It pauses
// in read-only mode.

import { type Counter, type Env, errorMessage, trustedTime } from "@sampan/env";
import { Mutex } from "@sampan/env/async";
import type { Reader, Store, Timestamp } from "@sampan/kv/txn";
import { transactionGoneMs } from "@sampan/kv/txn";
import {
  Ages,
  type BlobStore,
  bottom,
  fullScanMs,
  isPaused,
  isReadOnly,
  isUnreadable,
  type Loop,
  loop,
  type Next,
  raiseFloor,
  withSnapshot,
} from "../../base/index.ts";
import { resumeDeletion } from "../artifacts/deletion/artifact-removal.store.ts";
import { listPendingDeletions } from "../artifacts/deletion/pending-deletions.store.ts";
import { unlistedEntries } from "../trash/entries/records.store.ts";
import { removeUnlistedEntries } from "../trash/entries/removal.store.ts";
import { CollectionAgenda } from "./collection-agenda.core.ts";
import { itemsTogetherMax } from "./collection-items.store.ts";
import { deleteCondemned } from "./delete-phase.store.ts";
import { Disposal } from "./disposal.job.ts";
import { condemnUnneeded } from "./mark-phase.store.ts";
import { listWork, listWorkKeys, readWork, type WorkRow, workQueue } from "./work-queue.ts";

export interface CollectorOptions {
  /** How long unreferenced content is retained; at least `graceMsMin`. */
  readonly graceMs: number;
}

export interface Collector {
  readonly loop: Loop;
  /**
   * Processes the rows that are due. Rounds run one at a time. Returns true if there may be more.
   */
  round(signal: AbortSignal): Promise<boolean>;
  /** What this collector has deleted so far. */
  readonly freed: Freed;
}

export interface Freed {
  readonly links: number;
  readonly blobs: number;
  readonly manifests: number;
  /** Total size of the blobs. */
  readonly bytes: number;
}

/** The kind of job whose queue also pauses the collector. */
export const garbageCollection = "GARBAGE_COLLECTION";

export const graceMsMin = 10_000;
/**
 * This process must have seen a condemned row for this long before it deletes its items, so that no
 * push that read before the mark phase committed is still running. Measured on the monotonic clock,
 * because the wall clock may jump.
 */
const seenMsMin = transactionGoneMs + 2_000;

const idleMs = 1_000;
/** A round also runs this often without work, to raise the floor of its scans. */
const roundEveryMs = 30_000;
const resumeEveryMs = 5_000;
const failedMs = 10_000;
/** Delay before rows are retried after a conflict; other rows are processed meanwhile. */
const retryMs = 1_000;
/** Rows decoded at once. The row of a large manifest has thousands of items. */
const rowsPage = 64;
/** Pages per stage and round. */
const pagesMax = 8;
/** Rows per transaction. The number of their items is limited too. */
const rowsTogetherMax = 32;
/** Keys of condemned rows per scan, and tracked in total. Further rows wait. */
const keysPage = 4_096;
const watchedMax = 200_000;
/** Condemned rows per round, so that the other stages are not starved. */
const dueMax = 512;
/** Minimum pause between two rounds or two transactions. */
const breathMs = 1;
/**
 * The pause after a transaction, as a share of its duration, leaves nearly half the time to
 * requests. It is capped at the duration of an undisturbed transaction: any time beyond that
 * already went to requests.
 */
const pauseShare = 0.75;
const pauseMsMax = 10;

export function createCollector(
  env: Env,
  deps: { readonly store: Store; readonly blobs: BlobStore },
  options: CollectorOptions,
): Collector {
  return new QueueCollector(env, deps, Math.max(options.graceMs, graceMsMin));
}

interface SeenRow {
  /** First seen, monotonic milliseconds; -Infinity once all earlier transactions have ended. */
  sinceMs: number;
  /** When to read it, monotonic milliseconds. */
  dueMs: number;
}

class QueueCollector implements Collector {
  readonly #env: Env;
  readonly #ages: Ages;
  readonly #store: Store;
  readonly #disposal: Disposal;
  readonly #graceMs: number;
  readonly #deleted: Counter;
  readonly #freedBytes: Counter;
  readonly #agendas = { freed: new CollectionAgenda(), linked: new CollectionAgenda() };
  /** Condemned rows by key. */
  readonly #seen = new Map<string, SeenRow>();
  /** All rows below it have been seen, so those that wait for their grace period cost no scans. */
  #floor = bottom;
  #fullScanAtMs = Number.NEGATIVE_INFINITY;
  #roundAtMs = Number.NEGATIVE_INFINITY;
  #resumeAtMs = Number.NEGATIVE_INFINITY;
  /** The unfinished deletions of the previous search. Null before the first. */
  #unfinished: ReadonlySet<Timestamp> | null = null;
  #watchedMs = Number.NEGATIVE_INFINITY;
  /** Serializes rounds, which share the agendas and `#seen`. */
  readonly #rounds = new Mutex();
  freed: Freed = { links: 0, blobs: 0, manifests: 0, bytes: 0 };
  /** Item limit of the next transaction. Halved after a failed commit, which may have timed out. */
  #itemsMax = itemsTogetherMax;
  #isBusy = false;
  readonly loop = loop({
    name: "garbage collection",
    // After lost commits, garbage may belong to an image that a rebuild brings back.
    effects: ["deletes-blobs"],
    everyMs: idleMs,
    retry: failedMs,
    run: (signal) => this.#poll(signal),
  });

  constructor(
    env: Env,
    deps: { readonly store: Store; readonly blobs: BlobStore },
    graceMs: number,
  ) {
    this.#env = env;
    this.#ages = new Ages(env.clock);
    this.#store = deps.store;
    this.#disposal = new Disposal(env.clock, deps.blobs);
    this.#graceMs = graceMs;
    this.#deleted = env.metrics.counter("sampan_collector_deleted_total", {
      help: "Blob, manifest and link records deleted by garbage collection.",
    });
    this.#freedBytes = env.metrics.counter("sampan_collector_freed_bytes_total", {
      help: "Bytes of blobs deleted by garbage collection.",
    });
  }

  async #poll(signal: AbortSignal): Promise<Next> {
    const wasBusy = this.#isBusy;
    this.#isBusy = false;
    if (!wasBusy) this.#watchedMs = Number.NEGATIVE_INFINITY;
    // An operator who pauses the queue expects that nothing is collected.
    const [isQueuePaused, hasWork] = await withSnapshot(this.#store, (reader) =>
      Promise.all([isPaused(reader, garbageCollection), wasBusy || this.#hasWork(reader)]),
    );
    this.#isBusy = !isQueuePaused && hasWork && (await this.round(signal));
    return this.#isBusy ? { waitMs: breathMs } : {};
  }

  round(signal: AbortSignal): Promise<boolean> {
    return this.#rounds.run(() => this.#round(signal));
  }

  /** Unlike a round, it reads all queues together, so an idle collector needs one round trip. */
  async #hasWork(reader: Reader): Promise<boolean> {
    const nowMs = this.#env.clock.monotonic();
    if (nowMs >= this.#roundAtMs || this.#ripeKeys().length > 0) return true;
    const after = workQueue.key({ stage: "condemned", startTs: this.#floor.fromTs });
    const found = await Promise.all([
      this.#hasDueRows(reader, "freed"),
      this.#hasDueRows(reader, "linked"),
      listWorkKeys(reader, "condemned", { after, limit: keysPage }).then(
        (keys) => keys.length === keysPage || keys.some((key) => !this.#seen.has(nameOf(key))),
      ),
      nowMs >= this.#resumeAtMs && hasInterruptedDeletions(reader),
    ]);
    return found.includes(true);
  }

  async #hasDueRows(reader: Reader, stage: "freed" | "linked"): Promise<boolean> {
    const { clock } = this.#env;
    const agenda = this.#agendas[stage];
    const last = agenda.size - 1;
    if (agenda.next(0, clock.monotonic()) !== last) return true;
    const rows = await listWork(reader, stage, { ...agenda.stretch(last), limit: rowsPage });
    return rows.length === rowsPage || this.#sort(stage, rows).due.length > 0;
  }

  /** Freed rows are due immediately, regardless of the clock of the process that queued them. */
  #sort(stage: "freed" | "linked", rows: WorkRow[]): Sorted {
    if (stage === "freed") return { due: rows, waitMs: Number.POSITIVE_INFINITY };
    return sortRows(rows, this.#ages, this.#graceMs);
  }

  async #round(signal: AbortSignal): Promise<boolean> {
    this.#roundAtMs = this.#env.clock.monotonic() + roundEveryMs;
    if (await isReadOnly(this.#store)) return false;
    await this.#resumeDeletions(signal);
    const freed = await this.#markPhase("freed", signal);
    const linked = await this.#markPhase("linked", signal);
    const condemned = await this.#deletePhase(signal);
    await this.#ages.save(this.#store);
    return freed || linked || condemned;
  }

  /** Finishes the interrupted deletions of artifacts and of entries of the recycle bin. */
  async #resumeDeletions(signal: AbortSignal): Promise<void> {
    const startMs = this.#env.clock.monotonic();
    if (startMs < this.#resumeAtMs) return;
    this.#resumeAtMs = startMs + resumeEveryMs;
    const nowMs = trustedTime(this.#env.clock).earliestNow();
    if (await removeUnlistedEntries(this.#store, nowMs)) this.#resumeAtMs = startMs;
    const listed = await withSnapshot(this.#store, (at) => listPendingDeletions(at, rowsPage));
    const earlier = this.#unfinished;
    this.#unfinished = new Set(listed.map(({ startTs }) => startTs));
    // A new one is left to its request, which could otherwise respond while some dependants remain.
    for (const pending of listed.filter(({ startTs }) => earlier?.has(startTs) ?? true)) {
      if (signal.aborted || (await isReadOnly(this.#store))) return;
      // Its request may still be running. That is harmless: each step checks what is left to do.
      try {
        if ((await resumeDeletion(this.#store, pending)).ok) this.#resumeAtMs = startMs;
      } catch (error) {
        if (!isUnreadable(error)) throw error;
        const { repository, digest } = pending;
        this.#env.log.warn(
          "cannot delete the accessories and children of an artifact: a record is unreadable",
          { repository, digest, error: errorMessage(error) },
        );
      }
    }
  }

  /** Reads a bounded number of pages that may be due, anywhere in the queue. */
  async #markPhase(stage: "freed" | "linked", signal: AbortSignal): Promise<boolean> {
    const agenda = this.#agendas[stage];
    const { clock } = this.#env;
    let index = agenda.next(0, clock.monotonic());
    let rowsDue = 0;
    for (let pages = 0; index !== null && pages < pagesMax && !signal.aborted; pages += 1) {
      const page = { ...agenda.stretch(index), limit: rowsPage };
      const rows = await withSnapshot(this.#store, (reader) => listWork(reader, stage, page));
      const { due, waitMs } = this.#sort(stage, rows);
      const allCommitted = await this.#inTransactions(due, signal, async (group) => {
        const options = { nowMs: clock.now(), itemsMax: this.#itemsMax };
        return (await condemnUnneeded(this.#store, group, options)).ok;
      });
      rowsDue += due.length;
      const through = rows.length < rowsPage ? null : (rows.at(-1)?.key ?? null);
      // Read the page again soon if rows were due: a large row may have items left.
      const againMs = due.length === 0 ? waitMs : allCommitted ? 0 : Math.min(waitMs, retryMs);
      const dueMs = clock.monotonic() + againMs;
      index = agenda.next(agenda.note(index, { through, dueMs }), clock.monotonic());
    }
    // If the page limit was reached, continue without a pause even though no row was due.
    return rowsDue > 0 || index !== null;
  }

  async #deletePhase(signal: AbortSignal): Promise<boolean> {
    await this.#watch(signal);
    const before = this.#env.clock.monotonic();
    const keys = this.#ripeKeys();
    const pages = Math.ceil(keys.length / rowsPage);
    // Collectors that began with the same page would conflict in every transaction.
    const firstPage = pages > 1 ? this.#env.random.int(pages) : 0;
    let bytes = 0;
    let rowsDue = 0;
    try {
      for (let done = 0; done < pages && !signal.aborted; done += 1) {
        const from = ((firstPage + done) % pages) * rowsPage;
        const page = keys.slice(from, from + rowsPage);
        const rows = await withSnapshot(this.#store, (reader) =>
          readWork(reader, "condemned", page),
        );
        const { due } = sortRows(rows, this.#ages, this.#graceMs);
        this.#rememberDue(page, rows);
        rowsDue += due.length;
        await this.#inTransactions(due, signal, async (group) => {
          const isWhole = itemsOf(group) <= this.#itemsMax;
          const freed = await this.#delete(group, signal);
          if (freed !== null && isWhole) {
            for (const { key } of group) this.#seen.delete(nameOf(key));
          }
          bytes += freed ?? 0;
          return freed !== null;
        });
      }
    } finally {
      await this.#disposal.settled(signal);
      if (bytes > 0) {
        const ms = Math.round(this.#env.clock.monotonic() - before);
        this.#env.log.info("garbage collection deleted unreferenced content", { bytes, ms });
      }
    }
    return rowsDue > 0;
  }

  /**
   * Returns the condemned rows that were first seen long enough ago and are not known to be due
   * later.
   */
  #ripeKeys(): Buffer[] {
    const nowMs = this.#env.clock.monotonic();
    const keys: Buffer[] = [];
    for (const [name, { sinceMs, dueMs }] of this.#seen) {
      if (nowMs - sinceMs < seenMsMin || nowMs < dueMs) continue;
      keys.push(Buffer.from(name, "latin1"));
      if (keys.length === dueMax) break;
    }
    return keys;
  }

  /** Records when each row is due, so that it is not read again earlier. Drops deleted rows. */
  #rememberDue(keys: readonly Uint8Array[], rows: readonly WorkRow[]): void {
    const found = new Map(rows.map((row) => [nameOf(row.key), row]));
    for (const name of keys.map(nameOf)) {
      const seen = this.#seen.get(name);
      const row = found.get(name);
      if (row === undefined) this.#seen.delete(name);
      else if (seen !== undefined) seen.dueMs = this.#env.clock.monotonic() + this.#waitOf(row);
    }
  }

  /** A row that is due now is retried after `retryMs` if it conflicts; other rows go first. */
  #waitOf(row: WorkRow): number {
    const { due, waitMs } = sortRows([row], this.#ages, this.#graceMs);
    if (due.length === 0) return waitMs;
    return row.items.length > this.#itemsMax ? 0 : retryMs;
  }

  /** Returns the bytes freed, or null if the transaction failed. */
  async #delete(rows: readonly WorkRow[], signal: AbortSignal): Promise<number | null> {
    const result = await deleteCondemned(this.#store, rows, this.#itemsMax);
    if (!result.ok) return null;
    const { links, blobs, contents, bytes, locations } = result.value;
    this.#deleted.add(links + blobs + contents);
    this.#freedBytes.add(bytes);
    const { freed } = this;
    this.freed = {
      links: freed.links + links,
      blobs: freed.blobs + blobs,
      manifests: freed.manifests + contents,
      bytes: freed.bytes + bytes,
    };
    await this.#disposal.add(locations, signal);
    return bytes;
  }

  /** Records when each new condemned row was first seen. Rate-limited, because there may be many. */
  async #watch(signal: AbortSignal): Promise<void> {
    const nowMs = this.#env.clock.monotonic();
    if (nowMs - this.#watchedMs < idleMs) return;
    this.#watchedMs = nowMs;
    const isFull = nowMs >= this.#fullScanAtMs;
    if (isFull) this.#fullScanAtMs = nowMs + fullScanMs;
    const added: string[] = [];
    await withSnapshot(this.#store, async (reader) => {
      let after: Uint8Array | undefined = workQueue.key({
        stage: "condemned",
        startTs: isFull ? 0n : this.#floor.fromTs,
      });
      while (after !== undefined) {
        if (signal.aborted || this.#seen.size >= watchedMax) return;
        const keys: Uint8Array[] = await listWorkKeys(reader, "condemned", {
          after,
          limit: keysPage,
          mayBeSlow: isFull,
        });
        for (const name of keys.map(nameOf).filter((each) => !this.#seen.has(each))) {
          this.#seen.set(name, { sinceMs: nowMs, dueMs: nowMs });
          added.push(name);
        }
        after = keys[keysPage - 1];
      }
      this.#floor = raiseFloor(this.#floor, reader.startTs, nowMs, seenMsMin);
    });
    if (added.length > 0) await this.#hastenUrgent(added.slice(-dueMax));
  }

  /** A push may be waiting for this space, and the embedded store needs far less than `seenMsMin`. */
  async #hastenUrgent(names: readonly string[]): Promise<void> {
    const keys = names.map((name) => Buffer.from(name, "latin1"));
    const rows = await withSnapshot(this.#store, (reader) => readWork(reader, "condemned", keys));
    const urgent = rows.flatMap((row) => (row.isUrgent && this.#seen.get(nameOf(row.key))) || []);
    if (urgent.length === 0) return;
    const hasten = () => {
      for (const seen of urgent) seen.sinceMs = Number.NEGATIVE_INFINITY;
    };
    // After a failure, the rows wait for `seenMsMin` like all others.
    this.#store.outlive().then(hasten, () => undefined);
  }

  /** Returns false if a group did not commit. Its rows are retried later with fewer items. */
  async #inTransactions(
    rows: readonly WorkRow[],
    signal: AbortSignal,
    commitGroup: (rows: readonly WorkRow[]) => Promise<boolean>,
  ): Promise<boolean> {
    let allCommitted = true;
    for (const group of groupsOf(rows, this.#itemsMax)) {
      if (signal.aborted || (await isReadOnly(this.#store))) return false;
      const before = this.#env.clock.monotonic();
      const isCommitted = await commitGroup(group);
      const tookMs = this.#env.clock.monotonic() - before;
      allCommitted &&= isCommitted;
      this.#itemsMax = isCommitted
        ? Math.min(itemsTogetherMax, this.#itemsMax * 2)
        : Math.max(1, this.#itemsMax >> 1);
      const pauseMs = Math.max(breathMs, Math.min(tookMs * pauseShare, pauseMsMax));
      await this.#env.clock.sleep(pauseMs, signal).catch(() => undefined);
    }
    return allCommitted;
  }
}

interface Sorted {
  /** The rows that have waited long enough. */
  readonly due: readonly WorkRow[];
  /** Milliseconds until the first of the other rows is due; Infinity if there is none. */
  readonly waitMs: number;
}

/**
 * The wait is capped at the grace period: a wrong clock may be corrected, and a row that is
 * committed late must be found when it is due.
 */
function sortRows(rows: readonly WorkRow[], ages: Ages, graceMs: number): Sorted {
  const due: WorkRow[] = [];
  let waitMs = Number.POSITIVE_INFINITY;
  for (const row of rows) {
    const leftMs = row.isUrgent === true ? 0 : graceMs - ages.ageOf(row.atMs);
    if (leftMs <= 0) due.push(row);
    else waitMs = Math.min(waitMs, leftMs);
  }
  return { due, waitMs };
}

/** Limits the rows and the items per group. A row with more items forms its own group. */
function groupsOf(rows: readonly WorkRow[], itemsMax: number): WorkRow[][] {
  const groups: WorkRow[][] = [];
  let items = 0;
  for (const row of rows) {
    const group = groups.at(-1);
    items += row.items.length;
    if (group !== undefined && group.length < rowsTogetherMax && items <= itemsMax) group.push(row);
    else {
      groups.push([row]);
      items = row.items.length;
    }
  }
  return groups;
}

function itemsOf(rows: readonly WorkRow[]): number {
  return rows.reduce((sum, { items }) => sum + items.length, 0);
}

function nameOf(key: Uint8Array): string {
  return Buffer.from(key.buffer, key.byteOffset, key.byteLength).toString("latin1");
}

async function hasInterruptedDeletions(reader: Reader): Promise<boolean> {
  const found = await Promise.all([
    listPendingDeletions(reader, 1),
    reader.scan(unlistedEntries.range(), { limit: 1, keysOnly: true }),
  ]);
  return found.some(({ length }) => length > 0);
}
