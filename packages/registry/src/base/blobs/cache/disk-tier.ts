// Large blobs on disk. A miss starts a fill, which copies the blob to a file at the pace of S3 and belongs
// to no client. Every client, also the first, reads that file while it grows. After any failure of the
// disk, a client gets the rest from S3.

import { type Env, errorCode, errorMessage, IoError } from "@sampan/env";
import type { ByteRange, Digest } from "@sampan/oci/model";
import {
  blockBytes,
  blockCount,
  type FetchBlocks,
  type ReadBlock,
  type StoredBlob,
} from "./blocks.ts";
import { type CacheDisk, DiskGuard, diskSlow } from "./disk.ts";
import {
  blockChecksum,
  blockPosition,
  type CacheFile,
  checksumBytes,
  fileBytes,
  newCacheFile,
  parseCacheFile,
} from "./file-format.ts";
import type { CacheMetrics } from "./metrics.ts";
import { RangeTotals } from "./range-totals.ts";

/** A further miss bypasses the cache. */
const fillsMax = 32;
/** Bounds the index in memory, and the time to load it. */
const filesMax = 50_000;
/** A range that starts further ahead of a fill is read from S3. */
const aheadBytesMax = 4 * 1024 * 1024;
/** The cache leaves a twentieth of the disk free, up to this much, for the metadata store beside it. */
const reserveBytesMax = 4 * 1024 ** 3;
/** After a failed write, no fill starts for this long. It is also the time between warnings. */
export const pauseMs = 30_000;
const tier = { tier: "disk" };

export interface DiskTierOptions {
  /** This process's share of the cache. */
  readonly bytesMax: number;
  /** From 1. The processes of a registry share the directory, and each uses only its own files. */
  readonly worker: number;
  readonly workers: number;
}

interface DiskTierDeps {
  readonly disk: CacheDisk;
  readonly fetch: FetchBlocks;
  readonly metrics: CacheMetrics;
}

interface Entry extends CacheFile {
  writtenBlocks: number;
  /** Set if the fill could not read the blob store. */
  failure: { readonly error: unknown } | null;
  /** The readers that wait for the next block. */
  readonly waiting: (() => void)[];
}

export class DiskTier {
  readonly #env: Env;
  readonly #deps: DiskTierDeps;
  readonly #options: DiskTierOptions;
  readonly #guard: DiskGuard;
  /** The least recently used first. */
  readonly #entries = new Map<Digest, Entry>();
  readonly #filling = new Set<Entry>();
  /** The files that have no entry. A fill removes them before it writes, which keeps the limit. */
  readonly #garbage = new Set<string>();
  readonly #ranges = new RangeTotals();
  #state: "unloaded" | "loading" | "loaded" | "closed" = "unloaded";
  #usedBytes = 0;
  #pausedUntilMs = 0;
  #quietUntilMs = 0;

  constructor(env: Env, deps: DiskTierDeps, options: DiskTierOptions) {
    this.#env = env;
    this.#deps = deps;
    this.#options = options;
    this.#guard = new DiskGuard(env.clock);
    deps.metrics.limitBytes.set(options.bytesMax, tier);
    deps.metrics.usedBytes.set(0, tier);
  }

  /** Finds the files of earlier runs. If that fails, a later miss tries again. */
  async load(): Promise<void> {
    if (this.#state !== "unloaded") return;
    this.#state = "loading";
    const files = await this.#findFiles().catch((error: unknown) => this.#pause(error));
    if (this.#state !== "loading") return;
    this.#state = files === undefined ? "unloaded" : "loaded";
    if (files === undefined) return;
    for (const file of files) {
      if (this.#entries.has(file.digest)) this.#garbage.add(file.name);
      else this.#add(file, blockCount(file.bytes));
    }
    this.#evict(this.#usedBytes - this.#options.bytesMax);
    await this.#removeGarbage().catch((error: unknown) => this.#pause(error));
  }

  /** Ends the fills at their next block. The next start removes their files. */
  close(): void {
    this.#state = "closed";
  }

  /** Returns null if the read must bypass the cache. */
  open(blob: StoredBlob, range: ByteRange): ReadBlock | null {
    if (this.#guard.isHung) return null;
    const known = this.#entries.get(blob.digest);
    const entry = known ?? this.#startFill(blob, range);
    if (entry?.bytes !== blob.bytes) return null;
    this.#entries.delete(entry.digest);
    this.#entries.set(entry.digest, entry);
    if (range.start > entry.writtenBlocks * blockBytes + aheadBytesMax) return null;
    const result = known === undefined ? "miss" : isComplete(entry) ? "hit" : "shared";
    this.#deps.metrics.reads.add(1, { result });
    return (index) => this.#read(entry, index);
  }

  /** Returns this process's complete files, the oldest first. */
  async #findFiles(): Promise<CacheFile[]> {
    const { disk } = this.#deps;
    const { worker, workers } = this.#options;
    const found: { readonly file: CacheFile; readonly mtimeMs: number }[] = [];
    for (const name of await this.#guard.run(() => disk.list())) {
      const file = parseCacheFile(name);
      if (file !== null && file.worker > workers) this.#garbage.add(name);
      if (file?.worker !== worker) continue;
      const stat = await this.#guard.run(() => disk.stat(name).catch(() => null));
      if (stat?.size === fileBytes(file.bytes)) found.push({ file, mtimeMs: stat.mtimeMs });
      else this.#garbage.add(name);
    }
    return found.sort((a, b) => a.mtimeMs - b.mtimeMs).map(({ file }) => file);
  }

  async #read(entry: Entry, index: number): Promise<Uint8Array | null> {
    while (this.#has(entry) && index >= entry.writtenBlocks) {
      await new Promise<void>((resolve) => entry.waiting.push(resolve));
      // The blob store has used up its retries, and every reader would only repeat them.
      if (entry.failure !== null) throw entry.failure.error;
    }
    if (!this.#has(entry)) return null;
    const { name } = entry;
    const bytes = Math.min(blockBytes, entry.bytes - index * blockBytes);
    try {
      const stored = await this.#guard.run(() =>
        this.#deps.disk.read(name, blockPosition(index), bytes + checksumBytes),
      );
      const block = stored.subarray(0, bytes);
      if (blockChecksum(name, index, block).equals(stored.subarray(bytes))) return block;
      throw new IoError("corrupt", `block ${index} of ${name} is damaged`);
    } catch (error) {
      if (!this.#has(entry)) return null;
      this.#report(error);
      if (errorCode(error) !== diskSlow) this.#discard(entry);
      return null;
    }
  }

  #startFill(blob: StoredBlob, range: ByteRange): Entry | null {
    if (this.#env.clock.monotonic() < this.#pausedUntilMs) return null;
    void this.load();
    const { bytesMax, worker } = this.#options;
    const { digest, bytes } = blob;
    // One blob must not displace all the others.
    if (this.#state !== "loaded" || bytes > bytesMax / 2) return null;
    if (!this.#ranges.add(blob, range) || this.#filling.size >= fillsMax) return null;
    const excessBytes = this.#usedBytes + fileBytes(bytes) - bytesMax;
    if (!this.#evict(Math.max(excessBytes, this.#entries.size >= filesMax ? 1 : 0))) return null;
    this.#ranges.reset(digest);
    const entry = this.#add(newCacheFile(this.#env.random, { worker, digest, bytes }), 0);
    this.#filling.add(entry);
    void this.#fill(entry, blob);
    return entry;
  }

  async #fill(entry: Entry, blob: StoredBlob): Promise<void> {
    const succeeds = (work: Promise<unknown>): Promise<boolean> =>
      work.then(
        (result) => result !== false,
        (error: unknown) => {
          if (this.#has(entry)) this.#pause(error);
          return false;
        },
      );
    try {
      if (!(await succeeds(this.#freeSpace()))) return;
      for await (const block of this.#deps.fetch(blob)) {
        if (this.#state === "closed" || !this.#has(entry)) return;
        const index = entry.writtenBlocks;
        const parts = [block, blockChecksum(entry.name, index, block)];
        const write = () => this.#deps.disk.write(entry.name, blockPosition(index), parts);
        if (!(await succeeds(this.#guard.run(write)))) return;
        entry.writtenBlocks++;
        wake(entry);
      }
    } catch (error) {
      entry.failure = { error };
    } finally {
      this.#filling.delete(entry);
      if (!isComplete(entry)) this.#discard(entry);
    }
  }

  /** Makes room on the disk itself for what the fills have yet to write. Returns false if it cannot. */
  async #freeSpace(): Promise<boolean> {
    await this.#removeGarbage();
    const { totalBytes, freeBytes } = await this.#guard.run(() => this.#deps.disk.space());
    let neededBytes = Math.min(totalBytes / 20, reserveBytesMax);
    for (const { bytes, writtenBlocks } of this.#filling) {
      neededBytes += fileBytes(bytes) - blockPosition(writtenBlocks);
    }
    if (!this.#evict(neededBytes - freeBytes)) {
      // A smaller blob may still fit, so this is no reason to pause.
      this.#report(new IoError("disk-full", `only ${freeBytes} bytes are free on the disk`));
      return false;
    }
    await this.#removeGarbage();
    return true;
  }

  /** Drops the least recently used complete files. Drops none and returns false if they are too few. */
  #evict(bytes: number): boolean {
    const victims: Entry[] = [];
    let left = bytes;
    for (const entry of this.#entries.values()) {
      if (left <= 0) break;
      if (!isComplete(entry)) continue;
      victims.push(entry);
      left -= fileBytes(entry.bytes);
    }
    if (left > 0) return false;
    for (const entry of victims) this.#drop(entry);
    this.#deps.metrics.evictions.add(victims.length, tier);
    return true;
  }

  #has(entry: Entry): boolean {
    return this.#entries.get(entry.digest) === entry;
  }

  #add(file: CacheFile, writtenBlocks: number): Entry {
    const entry: Entry = { ...file, writtenBlocks, failure: null, waiting: [] };
    this.#entries.set(file.digest, entry);
    this.#usedBytes += fileBytes(file.bytes);
    this.#deps.metrics.usedBytes.set(this.#usedBytes, tier);
    return entry;
  }

  #drop(entry: Entry): void {
    if (!this.#has(entry)) return;
    this.#entries.delete(entry.digest);
    this.#garbage.add(entry.name);
    this.#usedBytes -= fileBytes(entry.bytes);
    this.#deps.metrics.usedBytes.set(this.#usedBytes, tier);
    wake(entry);
  }

  #discard(entry: Entry): void {
    this.#drop(entry);
    // The next fill tries again, and reports the failure.
    this.#removeGarbage().catch(() => undefined);
  }

  async #removeGarbage(): Promise<void> {
    for (const name of this.#garbage) {
      await this.#guard.run(() => this.#deps.disk.remove(name));
      this.#garbage.delete(name);
    }
  }

  #pause(error: unknown): undefined {
    this.#pausedUntilMs = this.#env.clock.monotonic() + pauseMs;
    this.#report(error);
  }

  #report(error: unknown): void {
    const cause = causes[errorCode(error) ?? ""] ?? "io";
    this.#deps.metrics.errors.add(1, { cause });
    const nowMs = this.#env.clock.monotonic();
    if (nowMs < this.#quietUntilMs) return;
    this.#quietUntilMs = nowMs + pauseMs;
    this.#env.log.warn("cannot use the disk of the blob cache; reading from S3 instead", {
      cause,
      error: errorMessage(error),
    });
  }
}

const causes: Readonly<Record<string, string>> = {
  [diskSlow]: "slow",
  "disk-full": "full",
  ENOSPC: "full",
  EDQUOT: "full",
  corrupt: "damaged",
  ENOENT: "damaged",
};

function isComplete(entry: Entry): boolean {
  return entry.writtenBlocks === blockCount(entry.bytes);
}

function wake(entry: Entry): void {
  for (const resolve of entry.waiting.splice(0)) resolve();
}
