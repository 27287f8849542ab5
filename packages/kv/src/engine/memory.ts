// The in-memory engine. It crashes in every way that the `Engine` contract allows: `crash` retains
// a random prefix of the batches, including all that were acknowledged as synced. Tests can enable
// faults and delays; by default it responds immediately.

import { assert, type Env, IoError, type Random } from "@sampan/env";
import type {
  Engine,
  EngineBounds,
  EngineIterator,
  EngineRow,
  EngineSnapshot,
  Family,
  IterateOptions,
  Maybe,
  WriteBatch,
} from "./engine.ts";
import { MemoryIterator } from "./memory-iterator.ts";
import { emptyView, getFrom, type MapView, SortedMap } from "./sorted-map.ts";
import { MemoryTables } from "./tables/memory-tables.ts";
import type { WriteBatchEntry } from "./write-batch.ts";

export interface MemoryEngineOptions {
  /** Each write, and each read that waits, takes a random time up to this. The default is 0. */
  readonly delayMsMax?: number;
  /** One in this many reads waits, as if for the disk. With the default of 0, none does. */
  readonly readsPerWait?: number;
}

export interface MemoryEngine extends Engine {
  readonly tables: MemoryTables;
  /**
   * Simulates a power loss. No call to this engine ever completes again, and the returned engine
   * opens a random state among those that the contract allows. `env` belongs to the process that
   * opens it, and defaults to this engine's.
   */
  crash(random: Random, env?: Env): MemoryEngine;
  /** Opens the data that this engine left. It must have been closed. */
  reopen(env?: Env): MemoryEngine;
  /** Opens a copy of a checkpoint. `env` and `options` default to this engine's. */
  openCheckpoint(directory: string, env?: Env, options?: MemoryEngineOptions): MemoryEngine;
  /**
   * Makes the next batch fail with this code. With `busy`, nothing is written. With the others,
   * later batches are rejected until the engine is reopened. As with a real disk, the failed batch
   * may then be present; `crash` decides at random.
   */
  failNextWrite(code: "busy" | "disk-full" | "io"): void;
  /** Changes `delayMsMax` for this engine and for those opened from it later. */
  setDelay(delayMsMax: number): void;
  /**
   * Makes each write, or each read, take this much longer, including one that is in progress. With
   * Infinity, the disk hangs until the next call. An engine opened from this one does not stall.
   */
  stall(ms: number, what?: "reads" | "writes"): void;
}

/** A snapshot of the four column families. */
type Image = Readonly<Record<Family, MapView>>;

/** A crash loses at most this many unsynced batches. Older ones count as being on disk. */
const unsyncedImagesMax = 4096;

const stallPollMs = 100;

const emptyImage: Image = {
  default: emptyView,
  lock: emptyView,
  write: emptyView,
  raft: emptyView,
};

export function createMemoryEngine(env: Env, options: MemoryEngineOptions): MemoryEngine {
  return new InMemoryEngine(env, options, { image: emptyImage, checkpoints: new Map() });
}

interface Disk {
  readonly image: Image;
  readonly checkpoints: Map<string, Image>;
}

interface PendingWrite {
  readonly entries: readonly WriteBatchEntry[];
  readonly sync: boolean;
  readonly resolve: () => void;
  readonly reject: (error: IoError) => void;
}

class InMemoryEngine implements MemoryEngine {
  readonly tables: MemoryTables = new MemoryTables(this);
  readonly #env: Env;
  #options: MemoryEngineOptions;
  readonly #checkpoints: Map<string, Image>;
  readonly #maps: Record<Family, SortedMap>;
  /** The states that a crash may leave: the synced one first, then one after each later batch. */
  #images: Image[];
  /** The state that readers see. A synced batch is not visible before it is on disk. */
  #shown: Image;
  #queue: PendingWrite[] = [];
  #commits: Promise<void> = Promise.resolve();
  #isCommitting = false;
  readonly #stallMs = { reads: 0, writes: 0 };
  readonly #stalledReads = new Set<object>();
  #failure: "disk-full" | "io" | null = null;
  #nextFailure: "busy" | "disk-full" | "io" | null = null;
  #state: "open" | "closed" | "dead" = "open";

  constructor(env: Env, options: MemoryEngineOptions, disk: Disk) {
    this.#env = env;
    this.#options = options;
    this.#checkpoints = disk.checkpoints;
    this.#images = [disk.image];
    this.#shown = disk.image;
    this.#maps = mapsOf(disk.image);
  }

  get(family: Family, key: Uint8Array, snapshot: EngineSnapshot | null): Maybe<Buffer | null> {
    return this.#pass(() => this.#read(family, key, snapshot));
  }

  getMany(
    family: Family,
    keys: readonly Uint8Array[],
    snapshot: EngineSnapshot | null,
    bytesMax = Infinity,
  ): Maybe<(Buffer | null)[]> {
    return this.#pass(() => {
      const values: (Buffer | null)[] = [];
      let bytes = 0;
      for (const key of keys) {
        const value = this.#read(family, key, snapshot);
        values.push(value);
        bytes += value?.length ?? 0;
        if (bytes > bytesMax) break;
      }
      return values;
    });
  }

  first(
    family: Family,
    { lower, upper }: EngineBounds,
    snapshot: EngineSnapshot | null,
  ): Maybe<EngineRow | null> {
    const rows = this.iterate(family, { lower, upper, reverse: false, snapshot });
    const take = (isRow: boolean): EngineRow | null => {
      const row = isRow ? { key: Buffer.from(rows.key), value: Buffer.from(rows.value) } : null;
      rows.close();
      return row;
    };
    const next = rows.next();
    return next instanceof Promise ? next.then(take) : take(next);
  }

  snapshot(): EngineSnapshot {
    this.#requireOpen();
    return new Snapshot(this.#shown);
  }

  iterate(family: Family, options: IterateOptions): EngineIterator {
    this.#requireOpen();
    const { snapshot } = options;
    const view = (snapshot === null ? this.#shown : imageIn(snapshot))[family];
    return new MemoryIterator(view, options, { pass: (answer) => this.#pass(answer) });
  }

  async write(batch: WriteBatch, options: { readonly sync: boolean }): Promise<void> {
    this.#requireOpen();
    if (this.#nextFailure === "busy") {
      this.#nextFailure = null;
      throw new IoError("busy", "memory engine: the write queue is full");
    }
    // Copy the bytes now, because the caller may reuse the batch at once.
    const entries = [...this.tables.expand(Buffer.from(batch.encoded()))];
    const answer = new Promise<void>((resolve, reject) => {
      this.#queue.push({ entries, sync: options.sync, resolve, reject });
    });
    if (!this.#isCommitting) this.#commits = this.#commitAll();
    return answer;
  }

  async checkpoint(directory: string): Promise<void> {
    this.#requireOpen();
    if (this.#state === "dead") return unanswered();
    if (this.#checkpoints.has(directory)) {
      throw new IoError("io", `checkpoint: ${directory} already exists`);
    }
    this.#checkpoints.set(directory, this.#shown);
  }

  async close(): Promise<void> {
    if (this.#state === "open") this.#state = "closed";
    await this.#commits;
    if (this.#state === "dead") await unanswered();
  }

  crash(random: Random, env = this.#env): MemoryEngine {
    assert(this.#state !== "dead", "memory engine: already crashed");
    this.#state = "dead";
    const kept = this.#images[random.int(this.#images.length)] ?? emptyImage;
    return this.#open(kept, env);
  }

  reopen(env = this.#env): MemoryEngine {
    assert(this.#state === "closed", "memory engine: close it before reopening it");
    return this.#open(this.#images.at(-1) ?? emptyImage, env);
  }

  openCheckpoint(directory: string, env = this.#env, options = this.#options): MemoryEngine {
    const image = this.#checkpoints.get(directory);
    if (image === undefined) throw new IoError("io", `checkpoint: ${directory} does not exist`);
    return new InMemoryEngine(env, options, { image, checkpoints: new Map() });
  }

  failNextWrite(code: "busy" | "disk-full" | "io"): void {
    this.#nextFailure = code;
  }

  setDelay(delayMsMax: number): void {
    this.#options = { ...this.#options, delayMsMax };
  }

  stall(ms: number, what: "reads" | "writes" = "writes"): void {
    this.#stallMs[what] = ms;
  }

  oldestRead(): object | null {
    return this.#stalledReads.values().next().value ?? null;
  }

  async probeReads(): Promise<void> {
    for (let ms = 0; ms < this.#stallMs.reads; ms += stallPollMs)
      await this.#env.clock.sleep(stallPollMs);
  }

  #open(image: Image, env: Env): MemoryEngine {
    const checkpoints = new Map(this.#checkpoints);
    return new InMemoryEngine(env, this.#options, { image, checkpoints });
  }

  /** Group commit: all queued writes share one sync. Repeats until the queue is empty. */
  async #commitAll(): Promise<void> {
    this.#isCommitting = true;
    while (this.#queue.length > 0) {
      await this.#delay();
      for (let ms = 0; ms < this.#stallMs.writes; ms += stallPollMs)
        await this.#env.clock.sleep(stallPollMs);
      const group = this.#queue;
      this.#queue = [];
      this.#applyGroup(group);
      if (group.some(({ sync }) => sync) && this.#failure === null) await this.#sync();
      if (this.#isDead()) return;
      if (this.#failure === null) this.#shown = this.#image();
      for (const { resolve, reject } of group) {
        if (this.#failure === null) resolve();
        else reject(new IoError(this.#failure, `memory engine: ${this.#failure}`));
      }
    }
    this.#isCommitting = false;
  }

  /**
   * As in RocksDB, a failure affects the whole group: readers never see it, but the disk may have
   * it.
   */
  #applyGroup(group: readonly PendingWrite[]): void {
    if (this.#failure !== null || this.#isDead()) return;
    this.#failure = this.#nextFailure === "busy" ? null : this.#nextFailure;
    if (this.#failure !== null) this.#nextFailure = null;
    const maps = this.#failure === null ? this.#maps : mapsOf(this.#image());
    for (const { entries } of group) {
      for (const entry of entries) applyEntry(maps, entry);
      this.#images.push(imageOf(maps));
    }
    if (this.#images.length > unsyncedImagesMax) {
      this.#images = this.#images.slice(-unsyncedImagesMax);
    }
  }

  /** Makes all batches applied so far durable. */
  async #sync(): Promise<void> {
    const synced = this.#images.length - 1;
    await this.#delay();
    if (!this.#isDead()) this.#images = this.#images.slice(synced);
  }

  #delay(): Promise<void> {
    const { delayMsMax = 0 } = this.#options;
    if (delayMsMax === 0) return Promise.resolve();
    return this.#env.clock.sleep(this.#env.random.fraction() * delayMsMax);
  }

  #isDead(): boolean {
    return this.#state === "dead";
  }

  #requireOpen(): void {
    if (this.#state === "closed") throw new IoError("closed", "memory engine: it is closed");
  }

  #pass<T>(answer: () => T): Maybe<T> {
    this.#requireOpen();
    if (this.#isDead()) return unanswered();
    if (this.#stallMs.reads > 0) return this.#passStalled(answer);
    const { readsPerWait = 0 } = this.#options;
    if (readsPerWait === 0 || this.#env.random.int(readsPerWait) > 0) return answer();
    return this.#delay().then(() => (this.#isDead() ? unanswered() : answer()));
  }

  async #passStalled<T>(answer: () => T): Promise<T> {
    const read = {};
    this.#stalledReads.add(read);
    await this.probeReads();
    this.#stalledReads.delete(read);
    return this.#isDead() ? unanswered() : answer();
  }

  #image(): Image {
    return imageOf(this.#maps);
  }

  #read(family: Family, key: Uint8Array, snapshot: EngineSnapshot | null): Buffer | null {
    const bytes = getFrom((snapshot === null ? this.#shown : imageIn(snapshot))[family], key);
    return bytes === null ? null : Buffer.from(bytes);
  }
}

class Snapshot implements EngineSnapshot {
  #image: Image | null;

  constructor(image: Image) {
    this.#image = image;
  }

  get image(): Image {
    assert(this.#image !== null, "memory engine: the snapshot was released");
    return this.#image;
  }

  release(): void {
    this.#image = null;
  }
}

function imageIn(snapshot: EngineSnapshot): Image {
  assert(snapshot instanceof Snapshot, "memory engine: the snapshot belongs to another engine");
  return snapshot.image;
}

function mapsOf(image: Image): Record<Family, SortedMap> {
  return {
    default: new SortedMap(image.default),
    lock: new SortedMap(image.lock),
    write: new SortedMap(image.write),
    raft: new SortedMap(image.raft),
  };
}

function imageOf(maps: Readonly<Record<Family, SortedMap>>): Image {
  return {
    default: maps.default.view(),
    lock: maps.lock.view(),
    write: maps.write.view(),
    raft: maps.raft.view(),
  };
}

function applyEntry(maps: Readonly<Record<Family, SortedMap>>, entry: WriteBatchEntry): void {
  const map = maps[entry.family];
  switch (entry.type) {
    case "put":
      map.set(entry.key, entry.value);
      break;
    case "delete":
      map.delete(entry.key);
      break;
    case "delete-range":
      map.deleteRange(entry.from, entry.to);
      break;
  }
}

/** After a power loss, no call ever completes. */
function unanswered(): Promise<never> {
  return new Promise(() => undefined);
}
