// The in-memory blob store, for tests and simulation. A simulated crash loses everything that the
// interface allows: committed blobs survive, and any other upload is truncated at random or
// vanishes.

import { assert, type Env, IoError } from "@sampan/env";
import {
  type BlobBody,
  type BlobLocation,
  type BlobStat,
  type BlobStore,
  type BlobUpload,
  uploadConflict,
} from "./blobs.ts";
import { checkBlobLocation, newBlobLocation } from "./location.ts";
import { createMemorySideFiles } from "./side-files.ts";

export interface MemoryBlobs extends BlobStore {
  /** Simulates a power failure: uncommitted bytes may be lost, and open uploads become unusable. */
  crash(): void;
}

interface MemoryBlob {
  bytes: Uint8Array;
  modifiedMs: number;
  /** The bytes that are sure to survive a crash, or null if the whole upload may vanish. */
  durable: number | null;
}

export function createMemoryBlobs(env: Env): MemoryBlobs {
  const blobs = new Map<BlobLocation, MemoryBlob>();
  let epoch = 0;

  function upload(location: BlobLocation, blob: MemoryBlob): BlobUpload {
    const born = epoch;
    return new MemoryUpload(location, blob, {
      now: () => env.clock.now(),
      alive: () => born === epoch,
    });
  }

  async function createAt(location: BlobLocation): Promise<BlobUpload> {
    if (blobs.has(checkBlobLocation(location))) {
      throw new IoError("io", `create blob ${location}: it already exists`);
    }
    const blob = { bytes: new Uint8Array(0), modifiedMs: env.clock.now(), durable: null };
    blobs.set(location, blob);
    return upload(location, blob);
  }

  return {
    sideFiles: createMemorySideFiles(),
    create: () => createAt(newBlobLocation(env.random)),
    createAt,

    async open(location: BlobLocation): Promise<BlobUpload | null> {
      const blob = blobs.get(checkBlobLocation(location));
      return blob === undefined ? null : upload(location, blob);
    },

    async stat(location: BlobLocation): Promise<BlobStat | null> {
      const blob = blobs.get(checkBlobLocation(location));
      if (blob === undefined) return null;
      return { bytes: blob.bytes.byteLength, modifiedMs: blob.modifiedMs };
    },

    body(
      location: BlobLocation,
      range: { readonly start: number; readonly end: number },
    ): BlobBody {
      const blob = blobs.get(checkBlobLocation(location));
      return {
        type: "stream",
        bytes: range.end - range.start,
        async open(): Promise<AsyncIterable<Uint8Array>> {
          if (blob === undefined)
            throw new IoError("not-found", `read blob ${location}: not found`);
          return pieces(blob.bytes.subarray(range.start, range.end));
        },
      };
    },

    async delete(location: BlobLocation): Promise<void> {
      blobs.delete(checkBlobLocation(location));
    },

    async deleteAll(locations: readonly BlobLocation[]): Promise<void> {
      for (const location of locations) blobs.delete(location);
      for (const location of locations) checkBlobLocation(location);
    },

    async list(after: BlobLocation | null, limit: number): Promise<BlobLocation[]> {
      const remaining = [...blobs.keys()].filter((location) => after === null || location > after);
      return remaining.sort().slice(0, limit);
    },

    async space(): Promise<null> {
      return null;
    },

    crash(): void {
      epoch += 1;
      for (const [location, blob] of blobs) {
        if (blob.durable === null && env.random.int(2) === 0) {
          blobs.delete(location);
          continue;
        }
        const certain = blob.durable ?? 0;
        const kept = certain + env.random.int(blob.bytes.byteLength - certain + 1);
        blob.bytes = blob.bytes.slice(0, kept);
      }
    },
  };
}

class MemoryUpload implements BlobUpload {
  readonly location: BlobLocation;
  bytes: number;
  readonly #blob: MemoryBlob;
  readonly #world: { now(): number; alive(): boolean };
  #closed = false;

  constructor(
    location: BlobLocation,
    blob: MemoryBlob,
    world: { now(): number; alive(): boolean },
  ) {
    this.location = location;
    this.bytes = blob.bytes.byteLength;
    this.#blob = blob;
    this.#world = world;
  }

  get isComplete(): boolean {
    return this.#blob.durable !== null;
  }

  async append(chunk: Uint8Array): Promise<void> {
    this.#check();
    if (chunk.byteLength === 0) return;
    if (this.#blob.durable !== null) {
      throw new IoError(uploadConflict, `blob ${this.location} is already committed`);
    }
    const longer = new Uint8Array(this.bytes + chunk.byteLength);
    longer.set(this.#blob.bytes);
    longer.set(chunk, this.bytes);
    this.#blob.bytes = longer;
    this.bytes = longer.byteLength;
    this.#blob.modifiedMs = this.#world.now();
  }

  async commit(): Promise<void> {
    this.#check();
    assert(this.bytes >= (this.#blob.durable ?? 0), "a blob does not shrink");
    this.#blob.durable = this.bytes;
    this.#closed = true;
  }

  async close(): Promise<void> {
    this.#closed = true;
  }

  #check(): void {
    if (this.#closed || !this.#world.alive()) {
      throw new IoError("closed", `blob ${this.location} is closed`);
    }
    if (this.bytes !== this.#blob.bytes.byteLength) {
      throw new IoError(uploadConflict, `another writer has appended to blob ${this.location}`);
    }
  }
}

const pieceBytes = 64 * 1024;

async function* pieces(bytes: Uint8Array): AsyncGenerator<Uint8Array> {
  for (let start = 0; start < bytes.byteLength; start += pieceBytes) {
    yield bytes.slice(start, start + pieceBytes);
  }
}
