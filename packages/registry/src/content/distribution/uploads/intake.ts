// Streams an upload's body into the blob store and the hash, in bounded memory. Chunks are
// collected in a pooled buffer. A full buffer is appended and hashed concurrently while the next
// one fills. If all buffers are busy, the client gets backpressure. Hot path.

import { type Env, IoError } from "@sampan/env";
import { type MemoryBudget, memoryBudget, type ResizableGrant } from "@sampan/env/memory";
import type { BlobUpload, RequestTotals } from "../../../base/index.ts";
import { ClientPace } from "../client-pace.ts";
import type { RequestBody } from "../request.ts";
import type { PooledBuffer, UploadBuffers } from "../upload-buffers.ts";
import { copyInto, slowBufferBytes, smallestBytes } from "../upload-buffers.ts";
import type { StreamHash } from "./hash-pool.ts";

/** Buffers of one upload that are written and hashed while one more fills. */
const buffersBusyMax = 3;
const usualBufferBytes = 512 * 1024;
/** A larger buffer is worth its memory only for a body that fills it about this often. */
const fillsMin = 32;
/** What an upload takes from the budget: one of the smallest buffers, and its connections' queues. */
const uploadMemoryBytes = 4 * smallestBytes;

export interface UploadIntake {
  /**
   * Appends `body` to `file` and returns the number of bytes received. `hash`, if not null, gets
   * the same bytes. Even after a failure of the body, all received bytes have reached both when the
   * promise settles. Rejects with the body's or the file's error, or with `too-large` beyond
   * `bytesMax`.
   */
  receive(body: RequestBody, target: IntakeTarget): Promise<number>;
}

export interface IntakeTarget {
  readonly file: BlobUpload;
  readonly hash: StreamHash | null;
  readonly bytesMax: number;
  /** The result of `takeUploadMemory`. It shrinks while the client is slow. */
  readonly memory?: ResizableGrant;
}

/** A small body has arrived already, and does not queue. The limit on concurrent uploads bounds those. */
export async function takeUploadMemory(
  env: Env,
  { bytes }: RequestBody,
  client: string,
): Promise<ResizableGrant> {
  const budget = memoryBudget(env);
  const isSmall = bytes !== null && bytes <= smallestBytes;
  if (isSmall) return budget.charge("upload", uploadMemoryBytes);
  return await budget.takeFor(client, "upload", uploadMemoryBytes);
}

export function createUploadIntake(
  env: Env,
  deps: { readonly pool: UploadBuffers; readonly totals?: RequestTotals | undefined },
): UploadIntake {
  const received = env.metrics.counter("sampan_registry_received_bytes_total", {
    help: "Bytes of blobs received from clients.",
  });
  return {
    async receive(body: RequestBody, target: IntakeTarget): Promise<number> {
      const intake = new Intake(env, deps.pool, target, body.bytes);
      deps.pool.enter();
      try {
        await body.drain(intake.take);
      } finally {
        await intake.drain().finally(() => {
          deps.pool.leave();
          received.add(intake.bytes);
          if (deps.totals) deps.totals.counts.receivedBytes += intake.bytes;
        });
      }
      return intake.bytes;
    },
  };
}

class Intake {
  bytes = 0;
  readonly #budget: MemoryBudget;
  readonly #pace: ClientPace;
  /** True from when a slow client meets a tight budget, until the client speeds up. */
  #savesMemory = false;
  readonly #pool: UploadBuffers;
  readonly #target: IntakeTarget;
  /** Null if the client has not announced it. */
  readonly #bodyBytes: number | null;
  #filling: PooledBuffer | null = null;
  #filled = 0;
  #busy = 0;
  #busyMax = buffersBusyMax;
  #appends: Promise<void> = Promise.resolve();
  #failure: { readonly error: unknown } | null = null;
  #onFree: (() => void) | null = null;
  #later: Promise<void> | null = null;

  constructor(env: Env, pool: UploadBuffers, target: IntakeTarget, bodyBytes: number | null) {
    this.#pool = pool;
    this.#target = target;
    this.#bodyBytes = bodyBytes;
    this.#budget = memoryBudget(env);
    this.#pace = new ClientPace(env.clock, () => this.#fitMemory());
    this.#pace.beginWait();
  }

  readonly take = (chunk: Uint8Array): Promise<void> | null => {
    if (this.#failure !== null) throw this.#failure.error;
    if (this.bytes + chunk.byteLength > this.#target.bytesMax) {
      throw new IoError("too-large", `received more than ${this.#target.bytesMax} bytes`);
    }
    this.bytes += chunk.byteLength;
    this.#pace.endWait(chunk.byteLength);
    const rest = this.#copy(chunk);
    if (rest === null) return null;
    this.#later = this.#takeLater(rest);
    return this.#later;
  };

  /** Flushes the last buffer and waits for all writes. Throws if one failed. */
  async drain(): Promise<void> {
    this.#pace.stop();
    await Promise.allSettled([this.#later]);
    this.#flush();
    while (this.#busy > 0) await this.#aBufferIsFree();
    if (this.#failure !== null) throw this.#failure.error;
  }

  /** Returns the part of the chunk that did not fit, or null if all of it did. */
  #copy(chunk: Uint8Array): Uint8Array | null {
    let from = 0;
    while (from < chunk.byteLength) {
      if (this.#filling === null) {
        if (this.#busy >= this.#busyMax) return chunk.subarray(from);
        this.#filling = this.#savesMemory
          ? this.#pool.takeForSlowClient()
          : this.#pool.take(this.#bufferBytes(), this.#pace.optionalShare);
        this.#filled = 0;
        this.#busyMax = this.#filling.bytes.byteLength > smallestBytes ? buffersBusyMax : 1;
      }
      const room = this.#filling.bytes.byteLength - this.#filled;
      const end = Math.min(from + room, chunk.byteLength);
      const part = from === 0 && end === chunk.byteLength ? chunk : chunk.subarray(from, end);
      copyInto(this.#filling.bytes, part, this.#filled);
      this.#filled += part.byteLength;
      from = end;
      if (this.#filled === this.#filling.bytes.byteLength) this.#flush();
    }
    this.#pace.beginWait();
    return null;
  }

  /** The queues of a connection are empty while the upload waits for its client. */
  #fitMemory(): void {
    this.#savesMemory =
      this.#pace.isSlow && (this.#savesMemory || !this.#budget.canSpare(uploadMemoryBytes));
    // A buffer above the smallest size has a grant of its own.
    const bufferBytes =
      this.#filling?.bytes.length === smallestBytes ? smallestBytes : slowBufferBytes;
    this.#target.memory?.resize(
      this.#savesMemory ? bufferBytes + slowBufferBytes : uploadMemoryBytes,
    );
  }

  #bufferBytes(): number {
    const bytes = Math.max((this.#bodyBytes ?? this.bytes) / fillsMin, usualBufferBytes);
    return Math.min(bytes, this.#bodyBytes ?? bytes);
  }

  async #takeLater(rest: Uint8Array): Promise<void> {
    for (let left: Uint8Array | null = rest; left !== null; left = this.#copy(left)) {
      await this.#aBufferIsFree();
      if (this.#failure !== null) throw this.#failure.error;
    }
  }

  #flush(): void {
    const buffer = this.#filling;
    if (buffer === null) return;
    this.#filling = null;
    this.#busy += 1;
    const bytes = buffer.bytes.subarray(0, this.#filled);
    // Nothing is written after a failed append, or the file would have a hole.
    this.#appends = this.#appends.then(() => this.#target.file.append(bytes));
    const hashed = this.#target.hash?.update(
      buffer,
      bytes.byteLength,
      this.#bodyBytes ?? undefined,
    );
    const done = Promise.all([this.#appends.catch(this.#fail), hashed]);
    void done.then(() => {
      this.#busy -= 1;
      this.#pool.give(buffer);
      this.#onFree?.();
    });
  }

  readonly #fail = (error: unknown): void => {
    this.#failure ??= { error };
  };

  #aBufferIsFree(): Promise<void> {
    return new Promise((resolve) => {
      this.#onFree = () => {
        this.#onFree = null;
        resolve();
      };
    });
  }
}
