// The in-memory piece store, for tests and simulation. `restart` simulates a killed process: stored
// pieces remain and may have been corrupted.

import { assert, type Env } from "@sampan/env";
import type { Digest } from "@sampan/oci/model";
import type { PieceIndex } from "../core/index.ts";
import type { Backend, Disk, Space } from "./backend.ts";
import { createPieceCache, type PieceStoreOptions } from "./piece-cache.ts";
import type { PieceStore } from "./piece-store.ts";

export interface MemoryPieces extends PieceStore {
  /** Returns the store as a new process would find it after a crash. */
  restart(): MemoryPieces;
  /** Corrupts the byte at `position`, as a power failure can. It is detected after a restart. */
  damage(digest: Digest, position: number): void;
}

export interface MemoryPiecesOptions extends PieceStoreOptions {
  /** Simulates a disk that holds blobs of these sizes. */
  readonly disk?: (sizes: readonly number[]) => Promise<Disk>;
}

interface MemoryBlob {
  readonly content: Uint8Array;
  readonly checksums: Map<PieceIndex, Uint8Array>;
  readonly notes: string[];
  proved: boolean;
}

/** Least recently used first. */
type MemoryBlobs = Map<Digest, MemoryBlob>;

export function createMemoryPieces(env: Env, options: MemoryPiecesOptions): MemoryPieces {
  return openMemoryPieces(env, new Map(), options);
}

function openMemoryPieces(
  env: Env,
  blobs: MemoryBlobs,
  options: MemoryPiecesOptions,
): MemoryPieces {
  const stored = [...blobs].map(([digest, { content, checksums, proved }]) => {
    return { digest, bytes: content.byteLength, pieces: checksums.size, proved };
  });
  const store = createPieceCache(env, { backend: memoryBackend(blobs, options), stored }, options);
  return Object.assign(store, {
    restart: () => openMemoryPieces(env, blobs, options),
    damage(digest: Digest, position: number): void {
      const content = blobs.get(digest)?.content;
      assert(content !== undefined, `${digest} must be cached`);
      content[position] = (content[position] ?? 0) ^ 0xff;
    },
  });
}

function memoryBackend(blobs: MemoryBlobs, { disk }: MemoryPiecesOptions): Backend {
  return {
    async open(digest, bytes): Promise<Space> {
      const blob = blobs.get(digest) ?? {
        content: new Uint8Array(bytes),
        checksums: new Map(),
        notes: [],
        proved: false,
      };
      blobs.set(digest, blob);
      return memorySpace(blob);
    },
    async remove(digest): Promise<void> {
      blobs.delete(digest);
    },
    async touch(digest): Promise<void> {
      const blob = blobs.get(digest);
      if (blob === undefined) return;
      blobs.delete(digest);
      blobs.set(digest, blob);
    },
    async disk(): Promise<Disk | null> {
      return (await disk?.([...blobs.values()].map(({ content }) => content.byteLength))) ?? null;
    },
  };
}

function memorySpace(blob: MemoryBlob): Space {
  return {
    found: new Map(blob.checksums),
    foundProved: blob.proved,
    foundNotes: [...blob.notes],
    file: null,
    async read(into, position): Promise<void> {
      into.set(blob.content.subarray(position, position + into.byteLength));
    },
    async write(content, position): Promise<void> {
      blob.content.set(content, position);
    },
    async recordPiece(piece, checksum): Promise<void> {
      blob.checksums.set(piece, checksum.slice());
      blob.proved = false;
    },
    async recordVerified(): Promise<void> {
      blob.proved = true;
    },
    async recordNote(note): Promise<void> {
      blob.notes.push(note);
    },
    stamp: () => "",
    async freeze(): Promise<void> {},
    async thaw(): Promise<void> {},
    async close(): Promise<void> {},
  };
}
