// One upload to a bucket. Bytes are buffered into parts, which are sent while more arrive. An upload smaller
// than one part is written with a single PUT at the end.
//
// The order of requests determines what a crash can leave:
//
//   close    parts, then the note (note.ts), which alone records what was acknowledged
//   commit   the last part, the claim (claims.ts), the object; then the note and claim are deleted
//   large    a note is written before the first part, so that every multipart upload can be found by
//            listing; `delete` aborts all multipart uploads of its location
//
// If the object exists, only the object counts. A note or claim next to it is a leftover.

import { assert, errorCode, errorMessage, IoError, type Log } from "@sampan/env";
import type { ChunkedBody, Objects } from "@sampan/oci/objects";
import { type BlobLocation, type BlobUpload, uploadConflict } from "../blobs.ts";
import { claimForBytes, claimForParts, claimObject, hashOfPart } from "./claims.ts";
import { encodeNote, noteBytes, type StoredPart, type UploadNote } from "./note.ts";
import { PartBuffer } from "./part-buffer.ts";
import type { PartSlots } from "./part-slots.ts";
import type { PartSpace } from "./part-space.ts";
import { partBytes, partBytesMin, partsInFlightMax, partsMax } from "./parts.ts";

export interface UploadDeps {
  readonly log: Log;
  readonly location: BlobLocation;
  readonly objects: Objects;
  /** The keys of the complete object and of the note. */
  readonly keys: { readonly object: string; readonly note: string };
  /** What the bucket held when the upload was opened: nothing, a note or the complete object. */
  readonly stored: StoredUpload;
  readonly slots: PartSlots;
  readonly space: PartSpace;
  /** The configured size of all parts, or null for the default (parts.ts). */
  readonly partBytes: number | null;
  readonly now: () => number;
  readonly newRevision: () => string;
  /** Called once, when it is closed. */
  readonly onClose: () => void;
}

export type StoredUpload =
  | { readonly type: "nothing" }
  | { readonly type: "note"; readonly note: UploadNote; readonly tail: PartBuffer }
  | { readonly type: "complete"; readonly bytes: number; readonly hasNote: boolean };

interface SentPart {
  readonly bytes: number;
  etag: string | null;
  hash?: string;
}

/** The metadata field of a note that holds the upload's size, so that a HEAD can read it. */
export const uploadedBytesField = "sampan-bytes";
/** The metadata field that repeats the revision of a note. */
const revisionField = "sampan-revision";

const noTail: ChunkedBody = { byteLength: 0, chunks: () => [] };

export class BucketUpload implements BlobUpload {
  readonly location: BlobLocation;
  bytes: number;
  /** The wall-clock time of the last append, which `stat` returns while the upload is open. */
  modifiedMs: number;
  revision: string;
  readonly #outside: UploadDeps;
  #tail: PartBuffer;
  readonly #parts: SentPart[] = [];
  readonly #onTheWay = new Set<Promise<void>>();
  #uploadId: string | null = null;
  #hasNote: boolean;
  #claimKey: string | null = null;
  #complete: boolean;
  /** True if the upload has state that neither the note nor the object records yet. */
  #changed: boolean;
  #failure: IoError | null = null;
  #busy = false;
  #closed = false;

  constructor(outside: UploadDeps) {
    const { stored } = outside;
    this.location = outside.location;
    this.#outside = outside;
    this.#tail = stored.type === "note" ? stored.tail : new PartBuffer(outside.space);
    this.#complete = stored.type === "complete";
    this.#hasNote = stored.type === "note" || (stored.type === "complete" && stored.hasNote);
    this.#changed = stored.type === "nothing";
    this.modifiedMs = wholeSecond(outside.now());
    this.bytes = stored.type === "complete" ? stored.bytes : 0;
    // A fresh revision matches no earlier one, so the caller hashes what is stored.
    this.revision = outside.newRevision();
    if (stored.type !== "note") return;
    const { note } = stored;
    this.revision = note.revision ?? this.revision;
    this.bytes = noteBytes(note);
    this.#uploadId = note.uploadId;
    this.#parts.push(...note.parts);
  }

  async append(chunk: Uint8Array): Promise<void> {
    await this.#alone("append", async () => {
      if (chunk.byteLength === 0) return;
      if (this.#complete) throw new IoError(uploadConflict, "the upload is already complete");
      this.#changed = true;
      for (let from = 0; from < chunk.byteLength;) {
        const bytesMax = Math.max(this.#nextPartBytes, this.#tail.byteLength);
        from += await this.#tail.add(chunk.subarray(from), bytesMax);
        if (this.#tail.byteLength === bytesMax) await this.#sendPart();
      }
      this.bytes += chunk.byteLength;
      this.modifiedMs = wholeSecond(this.#outside.now());
    });
  }

  get isComplete(): boolean {
    return this.#complete;
  }

  /** The claim names a multipart upload that the note does not, so a retry would contest it forever. */
  get isStranded(): boolean {
    const { stored } = this.#outside;
    if (this.#failure?.code !== "unavailable" || this.#claimKey === null) return false;
    return stored.type === "note" && stored.note.uploadId !== this.#uploadId;
  }

  /** Turns the appended bytes into a readable object. The upload stays open. */
  async complete(): Promise<void> {
    // Clients may pull a complete blob while a retry of its last upload request is being handled.
    if (this.#complete) return;
    await this.#alone("complete", () => this.#makeObject());
  }

  async commit(): Promise<void> {
    try {
      await this.#alone("commit", async () => {
        await this.#makeObject();
        await this.#deleteLeftovers();
      });
    } finally {
      await this.#release();
    }
  }

  async close(): Promise<void> {
    if (this.#closed) return;
    this.#closed = true;
    try {
      await Promise.all(this.#onTheWay);
      if (this.#failure === null && this.#changed) {
        // A short part keeps the note small, but only where parts may differ in size anyway.
        const mayDiffer = this.#nextPartBytes !== this.#partBytes(1);
        if (mayDiffer && this.#tail.byteLength >= partBytesMin) await this.#sendPart();
        await this.#writeNote();
      }
    } catch (error) {
      this.#fail("close", error);
    } finally {
      await this.#release();
    }
    if (this.#failure !== null) throw this.#failure;
  }

  /** Frees the buffered bytes. Whatever needs them afterwards fails. */
  releaseTail(): void {
    this.#tail.release();
  }

  async #release(): Promise<void> {
    this.#closed = true;
    this.releaseTail();
    await Promise.all(this.#onTheWay);
    this.#outside.onClose();
  }

  async #alone(verb: string, work: () => Promise<void>): Promise<void> {
    assert(!this.#busy, "an upload has one writer at a time");
    if (this.#closed) throw new IoError("closed", `blob ${this.location} is closed`);
    if (this.#failure !== null) throw this.#failure;
    this.#busy = true;
    try {
      await work();
    } catch (error) {
      this.releaseTail();
      throw this.#fail(verb, error);
    } finally {
      this.#busy = false;
    }
  }

  #fail(verb: string, error: unknown): IoError {
    this.#failure ??= named(`${verb} blob ${this.location}`, error);
    return this.#failure;
  }

  get #nextNumber(): number {
    return this.#parts.length + 1;
  }

  get #nextPartBytes(): number {
    return this.#partBytes(this.#nextNumber);
  }

  #partBytes(number: number): number {
    const firstBytes = this.#parts[0]?.bytes ?? null;
    return partBytes(number, { configuredBytes: this.#outside.partBytes, firstBytes });
  }

  /** Starts sending the tail as a part. Waits only while too many parts are in flight. */
  async #sendPart(): Promise<void> {
    const number = this.#nextNumber;
    if (number > partsMax) {
      throw new IoError("io", `the blob needs more than ${partsMax} parts; increase s3PartSize`);
    }
    const uploadId = await this.#startMultipart();
    const inFlightMax = partsInFlightMax(this.#nextPartBytes);
    while (this.#onTheWay.size >= inFlightMax) await Promise.race(this.#onTheWay);
    if (this.#failure !== null) throw this.#failure;
    const bytes = this.#tail;
    const part: SentPart = { bytes: bytes.byteLength, etag: null };
    const { stored } = this.#outside;
    // A retry continues only the multipart upload that the note names.
    if (stored.type === "note" && stored.note.uploadId === uploadId)
      part.hash = await hashOfPart(bytes);
    await this.#outside.slots.acquire();
    this.#tail = new PartBuffer(this.#outside.space);
    this.#parts.push(part);
    const sending = this.#putPart(part, { uploadId, number, bytes });
    this.#onTheWay.add(sending);
    void sending.then(() => this.#onTheWay.delete(sending));
  }

  /** Never rejects: a failure is stored and thrown by the next call. */
  async #putPart(
    part: SentPart,
    what: { readonly uploadId: string; readonly number: number; readonly bytes: PartBuffer },
  ): Promise<void> {
    const { objects, keys, slots } = this.#outside;
    let failure: unknown = null;
    try {
      part.etag = await objects.putPart(keys.object, what);
      what.bytes.recycle();
    } catch (error) {
      what.bytes.release();
      failure = error;
      const isGone = errorCode(error) === "not-found";
      const gone = "its multipart upload was completed or aborted by another request";
      this.#fail("append", isGone ? new IoError(uploadConflict, gone, error) : error);
    } finally {
      slots.release(failure);
    }
  }

  async #startMultipart(): Promise<string> {
    if (this.#uploadId !== null) return this.#uploadId;
    if (!this.#hasNote) await this.#put({ uploadId: null, parts: [] }, noTail);
    this.#uploadId = await this.#outside.objects.startMultipart(this.#outside.keys.object);
    return this.#uploadId;
  }

  async #sentParts(): Promise<readonly StoredPart[]> {
    await Promise.all(this.#onTheWay);
    if (this.#failure !== null) throw this.#failure;
    return this.#parts.map(({ bytes, etag }) => {
      assert(etag !== null, "a part that was sent has an ETag");
      return { bytes, etag };
    });
  }

  async #writeNote(): Promise<void> {
    const parts = await this.#sentParts();
    await this.#checkNoteUnchanged();
    await this.#put({ uploadId: this.#uploadId, parts }, this.#tail);
    this.#tail.recycle();
  }

  /**
   * Keeps a stalled request from undoing what another registry has acknowledged since. The check is
   * not atomic. If two notes are written at once, one wins, and the revision tells the other registry
   * that its hash no longer covers the stored bytes.
   */
  async #checkNoteUnchanged(): Promise<void> {
    const { objects, keys, stored } = this.#outside;
    if (stored.type !== "note") return;
    const current = await objects.head(keys.note);
    if (current !== null && current.metadata[revisionField] === stored.note.revision) return;
    if (this.#uploadId !== null && this.#uploadId !== stored.note.uploadId) {
      await objects.abort(keys.object, this.#uploadId);
    }
    throw new IoError(uploadConflict, "another request has changed the upload");
  }

  async #put(note: Pick<UploadNote, "uploadId" | "parts">, tail: ChunkedBody): Promise<void> {
    const { objects, keys } = this.#outside;
    const revision = this.#outside.newRevision();
    const bytes = noteBytes({ ...note, tailBytes: tail.byteLength });
    const metadata = { [uploadedBytesField]: String(bytes), [revisionField]: revision };
    await objects.put(keys.note, encodeNote({ ...note, revision }, tail), { metadata });
    this.revision = revision;
    this.#hasNote = true;
  }

  async #makeObject(): Promise<void> {
    if (this.#complete) return;
    const { objects, keys } = this.#outside;
    if (this.#uploadId === null) {
      const bytes = this.#tail;
      await this.#claim(() => claimForBytes(keys.object, bytes));
      // The service has verified the checksum of what it accepts, so a success needs no check.
      await objects.put(keys.object, bytes, { onlyNew: true }).then(
        () => bytes.recycle(),
        (error: unknown) => this.#checkObject(error),
      );
    } else {
      const uploadId = this.#uploadId;
      if (this.#tail.byteLength > 0) await this.#sendPart();
      const parts = await this.#sentParts();
      await this.#claim(() => claimForParts(keys.object, uploadId, this.#parts));
      await this.#completeMultipart(uploadId, parts).then(
        () => this.#checkObject(null),
        (error: unknown) => this.#checkObject(error),
      );
      await this.#abortStrays(uploadId);
    }
    this.#complete = true;
    this.#changed = false;
  }

  /** Fails unless this writer's content is the only one that can be written to the object. */
  async #claim(claimKey: () => string | Promise<string>): Promise<void> {
    const { objects, keys, stored } = this.#outside;
    // No other writer can know a location that this one created and has never closed.
    if (stored.type === "nothing") return;
    this.#claimKey = await claimKey();
    const outcome = await claimObject(objects, keys.object, this.#claimKey);
    if (outcome === "granted") return;
    if (outcome === "object-exists") {
      await this.#abortStrays(null);
      await this.#deleteLeftovers();
    }
    throw new IoError(
      uploadConflict,
      "another request is finishing the upload, or has finished it",
    );
  }

  async #completeMultipart(uploadId: string, parts: readonly StoredPart[]): Promise<void> {
    const { objects, keys } = this.#outside;
    try {
      await objects.complete(keys.object, uploadId, parts);
    } catch (error) {
      const hasGrown = parts.some((part) => part.bytes > this.#partBytes(1));
      if (!hasGrown || errorCode(error) !== "io") throw error;
      const remedy = "if the service requires equal parts, set s3PartSize";
      throw new IoError("io", `${errorMessage(error)}; ${remedy}`, error);
    }
  }

  /**
   * If a response was lost, the request may have succeeded and its retry is rejected (404, 412). So
   * the stored object decides. Its length is enough, because the claim excludes other content.
   */
  async #checkObject(failure: unknown): Promise<void> {
    const { objects, keys } = this.#outside;
    // Another request would double the client's wait for its 503.
    if (errorCode(failure) === "unavailable") throw failure;
    const found = await objects.head(keys.object);
    if (found?.bytes === this.bytes) return;
    if (failure !== null) throw failure;
    const there = found === null ? "no object" : `${found.bytes} bytes`;
    throw new IoError(
      "corrupt",
      `${this.bytes} bytes were uploaded, but ${objects.service} has ${there}`,
    );
  }

  /**
   * Aborts multipart uploads left by a crash or a retried start. They only cost storage, so errors
   * are logged.
   */
  async #abortStrays(completedId: string | null): Promise<void> {
    const { objects, keys, log, location } = this.#outside;
    try {
      for (const stray of await objects.multiparts(keys.object)) {
        if (stray !== completedId) await objects.abort(keys.object, stray);
      }
    } catch (error) {
      log.warn("cannot abort an orphaned multipart upload in S3", {
        location,
        error: errorMessage(error),
      });
    }
  }

  /** Call only if the object exists. After a failure, the next `list` deletes what remains. */
  async #deleteLeftovers(): Promise<void> {
    const { objects, keys, log, location } = this.#outside;
    const leftovers = [this.#hasNote ? keys.note : null, this.#claimKey];
    try {
      await Promise.all(leftovers.map((key) => (key === null ? null : objects.delete(key))));
      this.#hasNote = false;
    } catch (error) {
      log.warn("cannot delete the upload state from the bucket", {
        location,
        error: errorMessage(error),
      });
    }
  }
}

/** S3 reports times in seconds. Rounding keeps the modification time from going back on close. */
function wholeSecond(ms: number): number {
  return ms - (ms % 1_000);
}

function named(what: string, error: unknown): IoError {
  const code = error instanceof IoError ? error.code : "io";
  return new IoError(code, `${what}: ${errorMessage(error)}`, error);
}
