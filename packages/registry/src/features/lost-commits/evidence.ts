// What one process can prove about the store's past: its last commits, its counter, and the witnesses.

import { createHash } from "node:crypto";
import type { Env } from "@sampan/env";
import { waitAtMost } from "@sampan/env/async";
import { type Store, StoreError } from "@sampan/kv/txn";
import type { BlobStore } from "../../blobs/blobs.ts";
import { isStoreFailure } from "../../meta/outcome.ts";
import { withSnapshot } from "../../meta/snapshot.ts";
import {
  type CommitCounter,
  deleteWitness,
  findLostCounters,
  pruneCounters,
  putCounter,
  readFloor,
  readWitnesses,
  type Trace,
  writeWitness,
} from "./commit-counters.ts";
import type { Receipt } from "./gated-store.ts";

export interface Stores {
  readonly store: Store;
  readonly blobs: BlobStore;
}

export interface Gathered {
  readonly counters: readonly CommitCounter[];
  /** Those of the counters that are lost, although the change before them is not. */
  readonly harmlessCounters: readonly CommitCounter[];
  readonly lostReceipts: readonly Receipt[];
  /** False if the change before a lost counter could not be looked up, so it may or may not be lost. */
  readonly isConclusive: boolean;
  /** False if the witnesses or a receipt could not be read in time. */
  readonly isComplete: boolean;
}

/** For changes, and for housekeeping. One is not enough, since a cluster loses commits by region. */
const receiptsMax = 8;
const gatherMsMax = 3_000;
const remoteWitnessEveryMs = 10_000;
/** A counter is raised one tick before its witness is due. */
const counterLeadMs = 1_000;
/** With more witnesses than this, a process replaces them with its own. */
const witnessesKeptMax = 16;

export class Evidence {
  readonly #env: Env;
  readonly #stores: Stores;
  #changes: Receipt[] = [];
  #housekeeping: Receipt[] = [];
  #counter: CommitCounter | null = null;
  #needsCounter = false;
  #witnessed = { count: 0, atMs: Number.NEGATIVE_INFINITY };
  #witnesses: readonly CommitCounter[] = [];

  constructor(env: Env, stores: Stores) {
    this.#env = env;
    this.#stores = stores;
  }

  get ownCounters(): CommitCounter[] {
    return this.#counter === null ? [] : [this.#counter];
  }

  add(receipt: Receipt): void {
    const receipts = receipt.isChange ? this.#changes : this.#housekeeping;
    if (receipts.push(receipt) > receiptsMax) receipts.shift();
    this.#needsCounter ||= receipt.isChange;
  }

  /** Call it once the store has recorded the loss of these receipts. */
  forget(lost: readonly Receipt[]): void {
    this.#changes = this.#changes.filter((each) => !lost.includes(each));
    this.#housekeeping = this.#housekeeping.filter((each) => !lost.includes(each));
  }

  async gather(): Promise<Gathered> {
    const receipts = [...this.#changes, ...this.#housekeeping];
    const [witnesses, areLost] = await Promise.all([
      this.#orNull(readWitnesses(this.#stores.blobs.sideFiles)),
      Promise.all(receipts.map((receipt) => this.#orNull(isLost(this.#stores.store, receipt)))),
    ]);
    this.#witnesses = witnesses ?? [];
    // Blobs from before the first witness need one too.
    this.#needsCounter ||= witnesses?.length === 0;
    const { store } = this.#stores;
    const counters = [...this.#witnesses, ...this.ownCounters];
    const lostCounters = await withSnapshot(store, (reader) => findLostCounters(reader, counters));
    const changes = await Promise.all(
      lostCounters.map(({ change }) => change && this.#orNull(lookUp(store, change))),
    );
    return {
      counters,
      harmlessCounters: lostCounters.filter((_, at) => changes[at] === "found"),
      lostReceipts: receipts.filter((_, at) => areLost[at]),
      isConclusive: !changes.includes(null),
      isComplete: witnesses !== null && !areLost.includes(null),
    };
  }

  /** A pinned server cannot go back unnoticed, so it needs no more counters than there are witnesses. */
  async raiseCounterIfDue(): Promise<boolean> {
    const { store, blobs } = this.#stores;
    const canWait = blobs.isRemote === true && store.history?.pin !== undefined;
    const dueMs = this.#witnessed.atMs + remoteWitnessEveryMs - counterLeadMs;
    return (canWait && this.#env.clock.monotonic() < dueMs) || (await this.raiseCounter());
  }

  async updateWitnessIfDue(): Promise<void> {
    const isRecent = this.#env.clock.monotonic() - this.#witnessed.atMs < remoteWitnessEveryMs;
    if (this.#stores.blobs.isRemote !== true || !isRecent) await this.updateWitness();
  }

  /** Returns false, and writes nothing, if the store lacks the previous counter or a recent change. */
  readonly raiseCounter = oneAtATime(() => this.#raiseCounter());
  readonly updateWitness = oneAtATime(() => this.#updateWitness());

  async #raiseCounter(): Promise<boolean> {
    if (!this.#needsCounter) return true;
    const { store } = this.#stores;
    const last = this.#changes.at(-1);
    if (last !== undefined && (await isLost(store, last))) return false;
    const { process, count } = this.#counter ?? { process: this.#env.random.uuid(), count: 0 };
    const change = last && traceOf(last);
    const outcome = await store.transact(async (transaction) => {
      if ((await findLostCounters(transaction, this.ownCounters)).length > 0) return null;
      if (count === 0 && this.#witnesses.length > 0) await pruneCounters(transaction);
      const next = { process, count: Math.max(count, await readFloor(transaction)) + 1, change };
      putCounter(transaction, next);
      return next;
    });
    if (outcome.type !== "committed") return true;
    if (outcome.value === null) return false;
    this.#counter = outcome.value;
    this.#needsCounter = this.#changes.at(-1) !== last;
    return true;
  }

  async #updateWitness(): Promise<void> {
    const { sideFiles } = this.#stores.blobs;
    const counter = this.#counter;
    const { count } = this.#witnessed;
    const nowMs = this.#env.clock.monotonic();
    if (counter === null || counter.count === count) return;
    const older = this.#witnesses;
    await writeWitness(sideFiles, counter);
    this.#witnessed = { count: counter.count, atMs: nowMs };
    // A store that loses an older counter loses this one too.
    if (count > 0 || older.length <= witnessesKeptMax) return;
    for (const { process } of older) {
      if (process !== counter.process) await deleteWitness(sideFiles, process);
    }
  }

  async #orNull<T>(reading: Promise<T>): Promise<T | null> {
    const read = reading.catch((error: unknown) => {
      if (!isStoreFailure(error)) throw error;
      return null;
    });
    return (await waitAtMost(this.#env, gatherMsMax, read)) ?? null;
  }
}

/** Runs never overlap. The calls that arrive during one run share the next. */
function oneAtATime<T>(task: () => Promise<T>): () => Promise<T> {
  let previous: Promise<unknown> = Promise.resolve();
  let next: Promise<T> | null = null;
  return () => {
    next ??= previous.then(() => {
      next = null;
      return task();
    });
    previous = next.catch(() => undefined);
    return next;
  };
}

function hashOf(value: Uint8Array | null): string {
  return value === null ? "deleted" : createHash("sha256").update(value).digest("hex");
}

function traceOf({ commitTs, key, value }: Receipt): Trace {
  return { commitTs, key, hash: hashOf(value) };
}

/** The counter covers a commit that is too old to look up. */
async function isLost(store: Store, receipt: Receipt): Promise<boolean> {
  return (await lookUp(store, traceOf(receipt))) === "lost";
}

/** Reads at the commit's own timestamp, so later writes make no difference. */
async function lookUp(store: Store, trace: Trace): Promise<"found" | "lost" | "too-old"> {
  try {
    const snapshot = await store.snapshot(trace.commitTs);
    const value = await snapshot.get(trace.key).finally(() => snapshot.release());
    return hashOf(value) === trace.hash ? "found" : "lost";
  } catch (error) {
    if (!(error instanceof StoreError && error.code.startsWith("snapshot-too-"))) throw error;
    return error.code === "snapshot-too-new" ? "lost" : "too-old";
  }
}
