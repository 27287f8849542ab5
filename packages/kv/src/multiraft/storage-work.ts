// Performs Raft's storage operations for all groups, in batches: log appends, snapshots and the
// application of committed entries.
//
// Crash safety: votes and acknowledgements are sent only after a synced log write. Data is written
// without fsync, in the same batch as the applied index, so a crash rolls both back together and
// the log replays the rest.

import type { Clock, Timer } from "@sampan/env";
import { type Entry, entriesBytes, type Message, newMessage, type Snapshot } from "@sampan/raft";
import type { WriteBatch } from "../engine/engine.ts";
import { createWriteBatch } from "../engine/write-batch.ts";
import type { Group } from "./group.ts";
import type { GroupEngines } from "./group-engines.ts";
import { appliedKey, encodeApplied } from "./group-records.ts";
import { splitProposals } from "./joined-proposals.ts";
import type { Applied } from "./proposals.ts";

interface Work {
  readonly group: Group;
  readonly message: Message;
  /** The write of the snapshot's data, or null if the message has no snapshot. */
  readonly restored: Promise<void> | null;
}

/** Roughly the memory that a queued operation takes, apart from its entries. */
const workBytes = 4_096;
/** Committed entries that may wait are applied after this long, or once they have this size. */
const applyDelayMs = 25;
const delayedBytesMax = 32 * 1024;
/** A write takes no further operations beyond this size. The engine copies it, and refuses a huge one. */
const batchBytesMax = 16 * 1024 * 1024;
/** A larger batch is not reused, so that an idle node does not keep its memory. */
const reusedBytesMax = 2 * 1024 * 1024;

export interface StorageListener {
  /** Must deliver the responses that the completed operation's message carries. */
  readonly onDone: (group: Group, message: Message) => void;
  /** Called after each log write. The next one begins with `startAppending`. */
  readonly onLogWritten: () => void;
}

export class StorageWork {
  readonly #clock: Clock;
  readonly #engines: GroupEngines;
  readonly #listener: StorageListener;
  readonly #appends = new Queue();
  readonly #applies = new Queue();
  /** The committed entries that may wait. They follow the group's entries in `#applies`. */
  readonly #delayed = new Map<Group, [Message, ...Message[]]>();
  readonly #ingests = { begun: 0, ended: 0 };
  #applyTimer: Timer | null = null;
  #delayedBytes = 0;
  #hurryUntilMs = 0;

  constructor(clock: Clock, engines: GroupEngines, listener: StorageListener) {
    this.#clock = clock;
    this.#engines = engines;
    this.#listener = listener;
  }

  get isWritingLog(): boolean {
    return this.#appends.isBusy;
  }

  get hasWaitingAppends(): boolean {
    return this.#appends.waiting.length > 0;
  }

  /** The number of snapshots applied to the data, or null while one is being applied. */
  get ingested(): number | null {
    const { begun, ended } = this.#ingests;
    return begun === ended ? ended : null;
  }

  /** Adds up the memory of the log appends that wait for the current write. */
  measureWaitingBytes(): number {
    let bytes = 0;
    for (const { message } of this.#appends.waiting) {
      bytes += workBytes + entriesBytes(message.entries) + (message.snapshot?.data.length ?? 0);
    }
    return bytes;
  }

  /**
   * Queues a `storage-append` message. One that needs no write and follows no other, such as that of a
   * new commit index, is done at once. The caller then delivers its responses.
   */
  append(group: Group, message: Message): "done" | "queued" {
    const { entries, snapshot } = message;
    const isEmpty = entries.length === 0 && snapshot === null;
    if (isEmpty && group.appends === 0 && group.storage.takeCommit(hardStateOf(message))) {
      return "done";
    }
    const restored = snapshot === null ? null : this.#restore(group, snapshot);
    // `#append` awaits this promise and handles its failure.
    restored?.catch(() => undefined);
    group.works += 1;
    group.appends += 1;
    this.#appends.waiting.push({ group, message, restored });
    return "queued";
  }

  /** Writes the queued appends of all groups with one fsync, unless a write is in flight. */
  startAppending(): void {
    const queue = this.#appends;
    if (queue.isBusy || queue.waiting.length === 0) return;
    queue.isBusy = true;
    void this.#engines
      .guard(() => this.#append(queue.take()))
      .then(() => {
        queue.isBusy = false;
        this.#listener.onLogWritten();
      });
  }

  /** Queues a `storage-apply` message. If it may wait, later ones share its write. */
  apply(group: Group, message: Message, mayWait: boolean): void {
    const earlier = this.#delayed.get(group);
    if (earlier === undefined) {
      group.works += 1;
      this.#delayed.set(group, [message]);
    } else earlier.push(message);
    if (!mayWait || this.#clock.monotonic() < this.#hurryUntilMs) {
      this.applyNow(group);
      return;
    }
    this.#delayedBytes += entriesBytes(message.entries);
    if (this.#delayedBytes >= delayedBytesMax) this.applyAllNow();
    else this.#applyTimer ??= this.#clock.timer(applyDelayMs, () => this.applyAllNow());
  }

  /** Like `applyAllNow`, also for the entries whose commit is still on its way. */
  hurry(): void {
    this.#hurryUntilMs = this.#clock.monotonic() + applyDelayMs;
    this.applyAllNow();
  }

  /** Applies the group's delayed entries without further delay. */
  applyNow(group: Group): void {
    const messages = this.#delayed.get(group);
    if (messages === undefined) return;
    this.#delayed.delete(group);
    this.#applies.waiting.push({ group, message: joinApplies(messages), restored: null });
    if (!this.#applies.isBusy) void this.#drainApplies();
  }

  applyAllNow(): void {
    this.#applyTimer?.cancel();
    this.#applyTimer = null;
    this.#delayedBytes = 0;
    for (const group of this.#delayed.keys()) this.applyNow(group);
  }

  async #drainApplies(): Promise<void> {
    const queue = this.#applies;
    queue.isBusy = true;
    // Let the rest of the current round join the batch.
    await Promise.resolve();
    while (queue.waiting.length > 0) {
      const works = queue.take();
      await this.#engines.guard(() => this.#apply(works));
    }
    queue.isBusy = false;
  }

  #complete({ group, message }: Work): void {
    group.done();
    this.#listener.onDone(group, message);
  }

  async #append(works: readonly Work[]): Promise<void> {
    for (const { group, message, restored } of works) {
      if (restored !== null) await restored;
      if (message.snapshot !== null) await this.#begin(group, message.snapshot);
    }
    const { batch } = this.#appends;
    const begunAt = new Map<Group, number>();
    for (const [at, { group, message }] of works.entries()) {
      if (message.snapshot !== null) begunAt.set(group, at);
    }
    // Skip appends that precede a snapshot: it covers them, and the log already starts after it.
    const entriesOf = ({ group, message }: Work, at: number) => {
      return at < (begunAt.get(group) ?? 0) ? [] : message.entries;
    };
    for (const [at, work] of works.entries()) {
      work.group.storage.put(batch, entriesOf(work, at), hardStateOf(work.message));
    }
    if (batch.count > 0) await this.#engines.writeLog(batch, true);
    this.#appends.clearBatch();
    for (const [at, work] of works.entries()) {
      const { group, message } = work;
      group.storage.written(entriesOf(work, at), hardStateOf(message));
      group.appends -= 1;
      this.#complete(work);
    }
  }

  /**
   * Writes a snapshot's data before the log is reset; after a crash in between, opening the log
   * resets it. The write is queued when this returns, so entries applied later are written after
   * it.
   */
  #restore(group: Group, { data, index, members, term }: Snapshot): Promise<void> {
    const state = { index, members, term };
    const batch = createWriteBatch();
    group.isRestoring = true;
    // A release without table files cannot finish an ingestion that a crash has interrupted. Without this
    // record it refuses to start, and so never serves a part of the snapshot.
    batch.delete("raft", appliedKey(group.id));
    group.machine.restore(batch, data);
    batch.put("raft", appliedKey(group.id), encodeApplied(state));
    group.restore(state);
    this.#ingests.begun += 1;
    return this.#engines.replaceData(batch, group.machine.readRestored).finally(() => {
      this.#ingests.ended += 1;
    });
  }

  /** Resets the log to start after a snapshot whose data has been written. */
  async #begin(group: Group, { index, term }: Snapshot): Promise<void> {
    const start = { index, term };
    const batch = createWriteBatch();
    group.storage.putStart(batch, start);
    await this.#engines.writeLog(batch, true);
    group.storage.startWritten(start);
    group.isRestoring = false;
    group.visibleIndex = Math.max(group.visibleIndex, index);
    group.machine.applied();
    group.proposals.restored(start);
  }

  async #apply(works: readonly Work[]): Promise<void> {
    const { batch } = this.#applies;
    const applied = works.map((work) => this.#put(batch, work));
    const sync = works.some(({ group }) => group.machine.beginsGroups === true);
    const amend = works.find(({ group }) => group.machine.amend)?.group.machine.amend;
    if (batch.count > 0) await this.#engines.writeData(batch, sync, amend);
    this.#applies.clearBatch();
    for (const [at, work] of works.entries()) {
      const done = applied[at] ?? [];
      work.group.visibleIndex = Math.max(work.group.visibleIndex, done.at(-1)?.entry.index ?? 0);
      work.group.complete(done);
      this.#complete(work);
    }
  }

  /** Applies entries to the batch, skipping those that a snapshot already covers. */
  #put(batch: WriteBatch, { group, message }: Work): readonly Applied[] {
    const entries = message.entries.filter(({ index }) => index > group.applied.index);
    const applied = entries.map((entry): Applied => {
      const { change, data } = entry;
      if (change === null) {
        const rejections = splitProposals(data).map((each) => group.machine.apply(batch, each));
        group.take(entry, null);
        return { entry, rejections };
      }
      // Raft's automatic exit from a joint configuration has no context for the state machine.
      const isAutoLeave = change.changes.length === 0 && change.context.length === 0;
      const rejection = isAutoLeave ? null : group.machine.applyChange(batch, change.context);
      group.take(entry, rejection === null ? group.node.applyChange(change) : null);
      return { entry, rejections: [rejection] };
    });
    if (entries.length > 0) {
      batch.put("raft", appliedKey(group.id), encodeApplied(group.applied));
    }
    return applied;
  }
}

/** Work that arrives while a batch runs forms the next batch. */
class Queue {
  readonly waiting: Work[] = [];
  isBusy = false;
  /** It is reused, because growing a new one copies its bytes, and new memory costs page faults. */
  batch: WriteBatch = createWriteBatch();

  take(): readonly Work[] {
    const { waiting } = this;
    let count = 0;
    for (let bytes = 0; count < waiting.length && bytes < batchBytesMax; count++) {
      bytes += entriesBytes(waiting[count]?.message.entries ?? []);
    }
    return waiting.splice(0, count);
  }

  clearBatch(): void {
    if (this.batch.bytes > reusedBytesMax) this.batch = createWriteBatch();
    else this.batch.clear();
  }
}

function joinApplies(messages: readonly [Message, ...Message[]]): Message {
  const [first] = messages;
  if (messages.length === 1) return first;
  const entries: Entry[] = [];
  const responses: Message[] = [];
  for (const message of messages) {
    for (const entry of message.entries) entries.push(entry);
    responses.push(...message.responses);
  }
  return newMessage(first.type, first.to, { from: first.from, entries, responses });
}

function hardStateOf({ commit, term, vote }: Message) {
  return term === 0 ? null : { commit, term, vote };
}
