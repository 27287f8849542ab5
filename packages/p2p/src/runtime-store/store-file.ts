// One blob in the container runtime's content store, opened for reading.

import { constants, fstatSync, type Stats } from "node:fs";
import { type FileHandle, open } from "node:fs/promises";
import { IoError } from "@sampan/env";
import { type ByteRange, type Digest, pieceBytes, pieceHashBytes } from "@sampan/oci/model";
import type { PieceIndex } from "../core/index.ts";
import {
  checksumAt,
  type Hasher,
  type Payload,
  piecesPerCall,
  readFully,
} from "../hashing/hasher.ts";
import { threadHasher } from "../hashing/thread-hasher.ts";
import type { Space } from "../pieces/backend.ts";
import { explained } from "../pieces/file-space.ts";

/** Without O_NONBLOCK, opening a named pipe would wait for a writer. */
const openFlags = constants.O_RDONLY | constants.O_NOFOLLOW | constants.O_NONBLOCK;

export class StoreFile implements Space {
  readonly hasher: Hasher = threadHasher();
  readonly found = new Map<PieceIndex, Uint8Array>();
  readonly foundProved = true;
  /** The descriptor is not handed out, so nothing can write to the file or link it. */
  readonly file = null;
  /** True once a read has failed, or a piece has differed from the verified content. */
  isDamaged = false;
  readonly #digest: Digest;
  readonly #data: FileHandle;

  private constructor(digest: Digest, data: FileHandle) {
    this.#digest = digest;
    this.#data = data;
  }

  /** Reads the whole file to verify its digest and to compute its pieces' checksums. Throws IoError. */
  static async open(
    path: string,
    { bytes, digest }: { readonly digest: Digest; readonly bytes: number },
    signal: AbortSignal,
  ): Promise<StoreFile> {
    const data = await explained(`open ${digest}`, () => open(path, openFlags));
    try {
      const file = new StoreFile(digest, data);
      await explained(`verify ${digest}`, () => file.#verify(bytes, signal));
      return file;
    } catch (error) {
      await data.close();
      throw error;
    }
  }

  get isDeleted(): boolean {
    return (this.#status()?.nlink ?? 0) === 0;
  }

  read(into: Uint8Array, position: number): Promise<void> {
    return this.#reading(async () => {
      if ((await readFully(this.#data, into, position)) < into.length) throw this.#damaged();
    });
  }

  scan<Value>(range: ByteRange, hash: (payload: Payload) => Promise<Value>): Promise<Value> {
    return this.#reading(() => hash({ ...range, file: this.#data }));
  }

  async #reading<Value>(read: () => Promise<Value>): Promise<Value> {
    try {
      return await explained(`read ${this.#digest}`, read);
    } catch (error) {
      this.isDamaged = true;
      throw error;
    }
  }

  stamp(): string {
    const found = this.#status();
    return found === null ? "" : `${found.size} ${found.mtimeMs} ${found.ctimeMs}`;
  }

  /** The cache calls this to repair a corrupt piece. */
  async thaw(): Promise<void> {
    this.isDamaged = true;
    throw this.#damaged();
  }

  async write(): Promise<void> {
    throw this.#readOnly();
  }

  async freeze(): Promise<void> {
    throw this.#readOnly();
  }

  /** The checksums are only in memory. */
  async recordPiece(): Promise<void> {}

  async recordVerified(): Promise<void> {}

  close(): Promise<void> {
    return explained(`close ${this.#digest}`, () => this.#data.close());
  }

  #status(): Stats | null {
    try {
      return fstatSync(this.#data.fd);
    } catch {
      this.isDamaged = true;
      return null;
    }
  }

  async #verify(bytes: number, signal: AbortSignal): Promise<void> {
    const found = await this.#data.stat();
    if (!found.isFile() || found.size !== bytes) throw this.#damaged();
    const digester = this.hasher.digester("sha256");
    const size = pieceBytes(bytes);
    // Both use one read, because the file could change between two.
    const buffer = Buffer.allocUnsafe(Math.min(piecesPerCall(bytes) * size, bytes));
    for (let start = 0; start < bytes; start += buffer.length) {
      signal.throwIfAborted();
      const content = buffer.subarray(0, bytes - start);
      await this.read(content, start);
      const [checksums] = await Promise.all([
        this.hasher.checksums(content, size, "crc32"),
        digester.update(content),
      ]);
      for (let at = 0; at < checksums.length / pieceHashBytes; at++) {
        this.found.set(start / size + at, checksumAt(checksums, at));
      }
    }
    if (digester.finish() !== this.#digest) throw this.#damaged();
  }

  /** The code is not `corrupt`, which would start a repair. */
  #damaged(): IoError {
    return new IoError("io", `${this.#digest} is damaged in the container runtime's store`);
  }

  #readOnly(): IoError {
    return new IoError("io", `cannot change ${this.#digest}: it belongs to the container runtime`);
  }
}
