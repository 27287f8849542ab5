// Wraps a store so that no read is returned and no write is sent while its history is in doubt, and
// so that a snapshot or a transaction never spans two epochs.

import { IoError } from "@sampan/env";
import {
  attemptsMax,
  type Key,
  type LongSnapshots,
  type Outcome,
  ServerChangedError,
  type Snapshot,
  type Store,
  type Timestamp,
  type Transaction,
} from "@sampan/kv/txn";
import { lastNumbers, outboxRows, readable, sequences } from "../../base/index.ts";
import { locationOwners } from "../../content/index.ts";
import { hasPrefix } from "../backup/backed-up.store.ts";
import { fastCounters } from "../numbers/numbers.core.ts";
import { isRoutine } from "./routine-events.ts";

const idKeys = sequences
  .filter((name) => !fastCounters.has(name))
  .map((name) => lastNumbers.key(name));

/** One write of a commit, by which the commit can be looked up later. */
export interface RecentCommit {
  readonly commitTs: Timestamp;
  readonly key: Key;
  readonly value: Uint8Array | null;
  /**
   * The commit stored a blob, an ID, or an event that is not routine. Others, such as lease renewals and
   * pull counts, are housekeeping.
   */
  readonly isChange: boolean;
  /** The commit stored an event. Even the number of a routine one must not be given out again. */
  readonly hasEvent: boolean;
}

export interface Gate {
  /** Rises whenever this process drops what it remembers. */
  readonly generation: number;
  /** The commits that have passed the gate and have no result yet. */
  readonly commits: Set<Promise<void>>;
  isClosedFor(use: "read" | "write"): boolean;
  /** Returns null if the store can be used at once. It uses the store, so no transaction may call it. */
  wait(use: "read" | "write"): Promise<void> | null;
  onFailure(error: unknown): void;
  onCommit(commit: RecentCommit): void;
  /** Records the commits so far beside the blobs, so that their loss is noticed even after a crash. */
  saveCounter(): Promise<void>;
}

type FullStore = Store & Partial<LongSnapshots>;

export function gateStore(store: FullStore, gate: Gate): FullStore {
  function open(take: () => Promise<Snapshot>): Promise<Snapshot> {
    const { generation } = gate;
    return call(gate, generation, take).then((inner) => new GatedSnapshot(inner, gate, generation));
  }
  const longSnapshot = store.longSnapshot?.bind(store);
  return {
    transact: (body) => call(gate, gate.generation, () => transact(store, gate, body)),
    snapshot: (at, options) => open(() => store.snapshot(at, options)),
    ...(longSnapshot && { longSnapshot: () => open(longSnapshot) }),
    outlive: () => call(gate, gate.generation, () => store.outlive()),
    close: () => store.close(),
  };
}

/** The caller may have acted on a cache of the old epoch, so it must start again. */
function checkGeneration(gate: Gate, generation: number): void {
  if (gate.generation === generation) return;
  throw new IoError("unavailable", "the metadata store may have lost commits; retry the request");
}

/** With `checksResult`, the result also has to pass the gate. Hot path. */
async function call<T>(
  gate: Gate,
  generation: number,
  send: () => Promise<T>,
  checksResult = false,
): Promise<T> {
  let result: T;
  for (let isRetry = false; ; isRetry = true) {
    const waiting = gate.wait("read");
    if (waiting !== null) await waiting;
    checkGeneration(gate, generation);
    try {
      result = await send();
      break;
    } catch (error) {
      gate.onFailure(error);
      if (isRetry || !(error instanceof ServerChangedError)) throw error;
    }
  }
  if (checksResult) {
    const waiting = gate.wait("read");
    if (waiting !== null) await waiting;
    checkGeneration(gate, generation);
  }
  return result;
}

/** Rolls a transaction back, so that it holds no lock while the store is checked. */
class GateClosed extends IoError {
  readonly use: "read" | "write";

  constructor(use: "read" | "write") {
    super("unavailable", "the metadata store is being checked for lost commits; retry the request");
    this.use = use;
  }
}

async function transact<T>(
  store: Store,
  gate: Gate,
  body: (transaction: Transaction) => Promise<T>,
): Promise<Outcome<T>> {
  const { generation } = gate;
  for (let attempt = 1; ; attempt += 1) {
    try {
      return await transactOnce(store, gate, body);
    } catch (error) {
      if (!(error instanceof GateClosed) || attempt === attemptsMax) throw error;
      await gate.wait(error.use);
      checkGeneration(gate, generation);
    }
  }
}

async function transactOnce<T>(
  store: Store,
  gate: Gate,
  body: (transaction: Transaction) => Promise<T>,
): Promise<Outcome<T>> {
  const { generation, commits } = gate;
  const last: { write: ObservedTransaction["write"]; end?: () => void } = { write: null };
  let takesId = false;
  let hasEvent = false;
  try {
    const outcome = await store.transact(async (inner) => {
      last.end?.();
      const transaction = new ObservedTransaction(inner);
      const value = await body(transaction);
      last.write = transaction.write;
      ({ takesId, hasEvent } = transaction);
      const use = last.write === null ? "read" : "write";
      if (gate.isClosedFor(use)) throw new GateClosed(use);
      checkGeneration(gate, generation);
      const commit = new Promise<void>((resolve) => {
        last.end = () => {
          commits.delete(commit);
          resolve();
        };
      });
      commits.add(commit);
      return value;
    });
    if (outcome.type === "undetermined") {
      gate.onFailure(new IoError("unavailable", "the outcome of a commit is unknown"));
    } else if (outcome.type === "committed" && outcome.commitTs !== null && last.write !== null) {
      // The caller may reuse its buffers.
      const { key, value, isChange } = last.write;
      const copies = { key: Buffer.from(key), value: value && Buffer.from(value) };
      gate.onCommit({ ...copies, isChange, hasEvent, commitTs: outcome.commitTs });
      last.end?.();
      // Tokens and clients refer to an ID, so it must never be given to another object.
      if (takesId) await gate.saveCounter();
    }
    return outcome;
  } finally {
    last.end?.();
  }
}

class ObservedTransaction implements Transaction {
  /** The last write that makes the commit a change, or else the last write. */
  write: Omit<RecentCommit, "commitTs" | "hasEvent"> | null = null;
  hasEvent = false;
  takesId = false;
  readonly #inner: Transaction;

  constructor(inner: Transaction) {
    this.#inner = inner;
  }

  get startTs(): Timestamp {
    return this.#inner.startTs;
  }

  readonly get: Transaction["get"] = (key) => this.#inner.get(key);
  readonly getMany: Transaction["getMany"] = (keys) => this.#inner.getMany(keys);
  readonly scan: Transaction["scan"] = (range, options) => this.#inner.scan(range, options);
  readonly lock: Transaction["lock"] = (keys, options) => this.#inner.lock(keys, options);

  put(key: Key, value: Uint8Array): void {
    this.#inner.put(key, value);
    const isId = idKeys.some(
      (each) => each.length === key.length && Buffer.compare(each, key) === 0,
    );
    this.takesId ||= isId;
    const isEvent = hasPrefix(key, outboxRows.prefix);
    this.hasEvent ||= isEvent;
    const isChange = isEvent ? reportsChange(value) : isId || hasPrefix(key, locationOwners.prefix);
    if (isChange || this.write?.isChange !== true) this.write = { key, value, isChange };
  }

  delete(key: Key): void {
    this.#inner.delete(key);
    if (this.write?.isChange === true && Buffer.compare(key, this.write.key) !== 0) return;
    this.write = { key, value: null, isChange: this.write?.isChange === true };
  }
}

function reportsChange(outboxRow: Uint8Array): boolean {
  const event = readable(outboxRow, outboxRows.decode);
  return event === null || !isRoutine(event);
}

class GatedSnapshot implements Snapshot {
  readonly #inner: Snapshot;
  readonly #gate: Gate;
  readonly #generation: number;

  constructor(inner: Snapshot, gate: Gate, generation: number) {
    this.#inner = inner;
    this.#gate = gate;
    this.#generation = generation;
  }

  get startTs(): Timestamp {
    return this.#inner.startTs;
  }

  get(key: Key) {
    return this.#read(() => this.#inner.get(key));
  }

  getMany(keys: readonly Key[]) {
    return this.#read(() => this.#inner.getMany(keys));
  }

  scan(...what: Parameters<Snapshot["scan"]>) {
    return this.#read(() => this.#inner.scan(...what));
  }

  scanLatin1(...what: Parameters<Snapshot["scanLatin1"]>) {
    return this.#read(() => this.#inner.scanLatin1(...what));
  }

  scanJoined(...what: Parameters<Snapshot["scanJoined"]>) {
    return this.#read(() => this.#inner.scanJoined(...what));
  }

  count(...what: Parameters<Snapshot["count"]>) {
    return this.#read(() => this.#inner.count(...what));
  }

  release(): void {
    this.#inner.release();
  }

  #read<T>(send: () => Promise<T>): Promise<T> {
    return call(this.#gate, this.#generation, send, true);
  }
}
