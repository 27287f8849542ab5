// The writer of an upload whose acknowledged bytes are staged in its record (ADR 0040). It holds the
// bytes in memory, and the way the request ends decides where they go:
//
//   close    into the record, or into the blob store if they are too many for it
//   commit   into a new location that only this writer knows, so racing writers share no object
//
// An upload that has moved to the blob store stays there, and is continued like any other.

import { type Env, IoError } from "@sampan/env";
import { type MemoryGrant, memoryBudget } from "@sampan/env/memory";
import type { Store } from "@sampan/kv/txn";
import { computeDigest } from "@sampan/oci/model";
import {
  type BlobLocation,
  type BlobStore,
  type BlobUpload,
  uploadConflict,
} from "../../../base/index.ts";
import { changeStagedUpload, type StagedChange, type Upload } from "../../uploads/uploads.ts";

/** The limit of the bytes in an upload's record. Nearly every image config is smaller. */
export const stagedBytesMax = 32 * 1024;
/** The limit of the bytes in memory. S3 would buffer as many for a part. */
export const heldBytesMax = 4 * 1024 * 1024;

export interface StagingDeps {
  readonly env: Env;
  readonly store: Store;
  readonly blobs: BlobStore;
}

export class StagedUpload implements BlobUpload {
  readonly #deps: StagingDeps;
  readonly #upload: Upload;
  /** The bytes in the record, as far as this writer knows. */
  #staged: Uint8Array;
  /** The bytes that follow them. */
  readonly #appended: Uint8Array[] = [];
  #heldBytes: number;
  readonly #grants: MemoryGrant[] = [];
  /** Set once the bytes are in the blob store. */
  #file: BlobUpload | null = null;
  #isClosed = false;
  #failure: { readonly error: unknown } | null = null;

  constructor(deps: StagingDeps, upload: Upload, staged: Uint8Array) {
    this.#deps = deps;
    this.#upload = upload;
    this.#staged = staged;
    this.#heldBytes = staged.byteLength;
  }

  get location(): BlobLocation {
    return (this.#file ?? this.#upload).location;
  }

  get bytes(): number {
    return this.#file?.bytes ?? this.#heldBytes;
  }

  get revision(): string {
    return this.#file === null ? computeDigest(this.#staged) : (this.#file.revision ?? "");
  }

  get isStranded(): boolean {
    return this.#file?.isStranded === true;
  }

  /** Returns all bytes of the upload, or null if they are in the blob store. */
  held(): Uint8Array | null {
    return this.#file === null ? Buffer.concat([this.#staged, ...this.#appended]) : null;
  }

  /** Keeps `close` from storing the bytes of an upload that is about to be discarded. */
  forgetAppended(): void {
    this.#appended.length = 0;
  }

  append(chunk: Uint8Array): Promise<void> {
    return this.#step(async () => {
      if (this.#file === null && !this.#tryHold(chunk.byteLength))
        await this.#continueInBlobStore();
      if (this.#file !== null) return await this.#file.append(chunk);
      this.#appended.push(Buffer.from(chunk));
      this.#heldBytes += chunk.byteLength;
    });
  }

  commit(): Promise<void> {
    return this.#step(async () => {
      this.#isClosed = true;
      const held = this.held();
      this.forgetAppended();
      this.#file ??= await this.#deps.blobs.create();
      if (held !== null) await this.#file.append(held);
      await this.#file.commit();
    });
  }

  /** It must follow a commit too, because it releases the memory. */
  close(): Promise<void> {
    return this.#close().finally(() => this.#releaseMemory());
  }

  #tryHold(bytes: number): boolean {
    if (this.#heldBytes + bytes <= stagedBytesMax) return true;
    if (this.#heldBytes + bytes > heldBytesMax) return false;
    // `held` makes a second copy.
    const grant = memoryBudget(this.#deps.env).tryTake(2 * bytes);
    if (grant !== null) this.#grants.push(grant);
    return grant !== null;
  }

  #releaseMemory(): void {
    for (const grant of this.#grants.splice(0)) grant.release();
  }

  async #close(): Promise<void> {
    if (this.#isClosed) return;
    this.#isClosed = true;
    await this.#file?.close();
    if (this.#failure !== null) throw this.#failure.error;
    const held = this.#appended.length === 0 ? null : this.held();
    if (held === null) return;
    if (held.byteLength > stagedBytesMax) {
      this.#file = await this.#moveToBlobStore(held);
      return;
    }
    await this.#change({ staged: { bytes: held, modifiedMs: this.#deps.env.clock.now() } });
    this.#staged = held;
    this.forgetAppended();
  }

  async #step(work: () => Promise<void>): Promise<void> {
    if (this.#failure !== null) throw this.#failure.error;
    if (this.#isClosed) throw new IoError("closed", `upload ${this.#upload.id} is closed`);
    try {
      await work();
    } catch (error) {
      this.#failure = { error };
      throw error;
    }
  }

  /** Reopens the location, because other writers can find it once the record names it. */
  async #continueInBlobStore(): Promise<void> {
    const moved = await this.#moveToBlobStore(this.#staged);
    const file = await this.#deps.blobs.open(moved.location);
    if (file === null || file.bytes !== moved.bytes || file.revision !== moved.revision) {
      await file?.close();
      throw changedByAnother();
    }
    this.#file = file;
    for (const chunk of this.#appended.splice(0)) await file.append(chunk);
    this.#releaseMemory();
  }

  /** The bytes are stored before the record names them. The sweep removes what a failure leaves. */
  async #moveToBlobStore(bytes: Uint8Array): Promise<BlobUpload> {
    const file = await this.#deps.blobs.create();
    try {
      await file.append(bytes);
    } finally {
      await file.close();
    }
    await this.#change({ location: file.location });
    return file;
  }

  async #change(change: StagedChange): Promise<void> {
    const from = { id: this.#upload.id, bytes: this.#staged };
    const changed = await changeStagedUpload(this.#deps.store, from, change);
    if (changed.ok) return;
    if (changed.error.code === "upload-changed") throw changedByAnother();
    throw new UnrecordedError(from.id, changed.error.code);
  }
}

/** The metadata store was too busy to commit. Unlike an outage of the blob store, this is routine. */
export class UnrecordedError extends IoError {
  constructor(id: string, outcome: string) {
    super("unavailable", `cannot record upload ${id}: the commit was ${outcome}`);
  }
}

export function changedByAnother(): IoError {
  return new IoError(uploadConflict, "another request has changed the upload");
}
