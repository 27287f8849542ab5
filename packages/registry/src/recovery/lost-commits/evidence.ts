// What one process can prove about the store's past: its last commits, its counter, and the counter files.

import { createHash } from "node:crypto";
import type { Env } from "@sampan/env";
import { waitAtMost } from "@sampan/env/async";
import { type Store, StoreError } from "@sampan/kv/txn";
import { type BlobStore, isStoreFailure, withSnapshot } from "../../base/index.ts";
import {
  type CommitCounter,
  type CommitRef,
  deleteCounterFile,
  findLostCounters,
  pruneCounters,
  putCounter,
  readCounterFiles,
  readFloor,
  writeCounterFile,
} from "./commit-counters.ts";
import type { RecentCommit } from "./gated-store.ts";

export interface Stores {
  readonly store: Store;
  readonly blobs: BlobStore;
}

export interface Gathered {
  readonly counters: readonly CommitCounter[];
  /** Those of the counters that are lost, although the change before them is not. */
  readonly harmlessCounters: readonly CommitCounter[];
  readonly lostCommits: readonly RecentCommit[];
  /** False if the change before a lost counter could not be looked up, so it may or may not be lost. */
  readonly isConclusive: boolean;
  /** False if the counter files or a recent commit could not be read in time. */
  readonly isComplete: boolean;
  readonly hasFiles: boolean;
}

/** For changes, and for housekeeping. One is not enough, since a cluster loses commits by region. */
const recentMax = 8;
const gatherMsMax = 3_000;
const remoteFileEveryMs = 10_000;
/** A counter is raised one tick before its file is due. */
const counterLeadMs = 1_000;
/** With more counter files than this, a process replaces them with its own. */
const filesKeptMax = 16;
/** A versioned bucket keeps every write of a key, so a process then goes on with a new counter. */
const fileWritesMax = 256;

export class Evidence {
  readonly #env: Env;
  readonly #stores: Stores;
  #changes: RecentCommit[] = [];
  #housekeeping: RecentCommit[] = [];
  #counter: CommitCounter | null = null;
  /** How many changes and routine events this process has committed, and how many its counter covers. */
  readonly #committed = { changes: 0, events: 0 };
  #counted = { changes: 0, events: 0 };
  #saved: { readonly counter: CommitCounter | null; readonly atMs: number } = {
    counter: null,
    atMs: Number.NEGATIVE_INFINITY,
  };
  /** The writes of the counter file since the counter got its name. */
  #writes = 0;
  #files: readonly CommitCounter[] = [];
  /** The counter files from before the counter got its name, which its own file is to replace. */
  #replaced: readonly CommitCounter[] = [];

  constructor(env: Env, stores: Stores) {
    this.#env = env;
    this.#stores = stores;
  }

  get ownCounters(): CommitCounter[] {
    return this.#counter === null ? [] : [this.#counter];
  }

  add(commit: RecentCommit): void {
    const recent = commit.isChange ? this.#changes : this.#housekeeping;
    if (recent.push(commit) > recentMax) recent.shift();
    if (commit.isChange) this.#committed.changes += 1;
    else if (commit.hasEvent) this.#committed.events += 1;
  }

  /** Call it once the store has recorded the loss of these recent commits. */
  forget(lost: readonly RecentCommit[]): void {
    this.#changes = this.#changes.filter((each) => !lost.includes(each));
    this.#housekeeping = this.#housekeeping.filter((each) => !lost.includes(each));
  }

  async gather(): Promise<Gathered> {
    const recent = [...this.#changes, ...this.#housekeeping];
    const [files, areLost] = await Promise.all([
      this.#orNull(readCounterFiles(this.#stores.blobs.sideFiles)),
      Promise.all(recent.map((commit) => this.#orNull(isLost(this.#stores.store, commit)))),
    ]);
    this.#files = files ?? [];
    // Blobs from before the first counter file need one too.
    if (files?.length === 0) this.#committed.changes += 1;
    const { store } = this.#stores;
    const counters = [...this.#files, ...this.ownCounters];
    const lostCounters = await withSnapshot(store, (reader) => findLostCounters(reader, counters));
    const changes = await Promise.all(
      lostCounters.map(({ change }) => change && this.#orNull(lookUp(store, change))),
    );
    return {
      counters,
      harmlessCounters: lostCounters.filter((_, at) => changes[at] === "found"),
      lostCommits: recent.filter((_, at) => areLost[at]),
      isConclusive: !changes.includes(null),
      isComplete: files !== null && !areLost.includes(null),
      hasFiles: files !== null,
    };
  }

  /** A pinned server cannot go back unnoticed, so it needs a new counter only when its file is due. */
  async raiseCounterIfDue(): Promise<boolean> {
    const { store, blobs } = this.#stores;
    const canWait = blobs.isRemote === true && store.history?.pin !== undefined;
    const dueMs = this.#saved.atMs + remoteFileEveryMs - counterLeadMs;
    return (canWait && this.#env.clock.monotonic() < dueMs) || (await this.raiseCounter());
  }

  async updateFileIfDue(): Promise<void> {
    const isRecent = this.#env.clock.monotonic() - this.#saved.atMs < remoteFileEveryMs;
    if (this.#stores.blobs.isRemote !== true || !isRecent) await this.updateFile();
  }

  /** Returns false, and writes nothing, if the store lacks the previous counter or a recent change. */
  readonly raiseCounter = oneAtATime(() => this.#raiseCounter());
  readonly updateFile = oneAtATime(() => this.#updateFile());

  async #raiseCounter(): Promise<boolean> {
    const committed = { ...this.#committed };
    const hasChange = committed.changes > this.#counted.changes;
    if (!hasChange && committed.events === this.#counted.events) return true;
    const { store } = this.#stores;
    const last = this.#changes.at(-1);
    if (last !== undefined && (await isLost(store, last))) return false;
    const before = this.#counter;
    const isNew = before === null || this.#writes >= fileWritesMax;
    const process = isNew ? this.#env.random.uuid() : before.process;
    const { counter: saved } = this.#saved;
    // A change that the old name's counter file lacks moves to the new name.
    const coversChange = hasChange || (isNew && before?.changeCount !== saved?.changeCount);
    const change = last && refOf(last);
    const outcome = await store.transact(async (transaction) => {
      if ((await findLostCounters(transaction, this.ownCounters)).length > 0) return null;
      if (isNew && (before !== null || this.#files.length > 0)) await pruneCounters(transaction);
      const count = Math.max(before?.count ?? 0, await readFloor(transaction)) + 1;
      const earlier = isNew ? 0 : before.changeCount;
      const next = { process, count, changeCount: coversChange ? count : earlier, change };
      putCounter(transaction, next);
      return next;
    });
    if (outcome.type !== "committed") return true;
    if (outcome.value === null) return false;
    this.#counter = outcome.value;
    this.#counted = committed;
    if (!isNew) return true;
    this.#writes = 0;
    if (before !== null) this.#replaced = [...this.#replaced, before];
    else if (this.#files.length > filesKeptMax) this.#replaced = this.#files;
    return true;
  }

  async #updateFile(): Promise<void> {
    const { sideFiles, isRemote } = this.#stores.blobs;
    const counter = this.#counter;
    const nowMs = this.#env.clock.monotonic();
    if (counter === null || counter === this.#saved.counter) return;
    // A store that loses an older counter loses this one too. But if this one covers no change, its
    // loss would look harmless.
    const covered = this.#replaced.filter(
      ({ changeCount }) => counter.changeCount > 0 || changeCount === 0,
    );
    await writeCounterFile(sideFiles, counter);
    this.#saved = { counter, atMs: nowMs };
    if (isRemote === true) this.#writes += 1;
    for (const older of covered) {
      await deleteCounterFile(sideFiles, older.process);
      this.#replaced = this.#replaced.filter((each) => each !== older);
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

function refOf({ commitTs, key, value }: RecentCommit): CommitRef {
  return { commitTs, key, hash: hashOf(value) };
}

/** The counter covers a commit that is too old to look up. */
async function isLost(store: Store, commit: RecentCommit): Promise<boolean> {
  return (await lookUp(store, refOf(commit))) === "lost";
}

/** Reads at the commit's own timestamp, so later writes make no difference. */
async function lookUp(store: Store, ref: CommitRef): Promise<"found" | "lost" | "too-old"> {
  try {
    const snapshot = await store.snapshot(ref.commitTs);
    const value = await snapshot.get(ref.key).finally(() => snapshot.release());
    return hashOf(value) === ref.hash ? "found" : "lost";
  } catch (error) {
    if (!(error instanceof StoreError && error.code.startsWith("snapshot-too-"))) throw error;
    return error.code === "snapshot-too-new" ? "lost" : "too-old";
  }
}
