// Splits a byte stream into a blob's pieces. Those of a fast stream can be gathered into runs, which are
// then written, signed and offered together. This is a hot path.

import { type Env, IoError, type Timer } from "@sampan/env";
import { memoryBudget } from "@sampan/env/memory";
import { pieceBytes, pieceRange } from "@sampan/oci/model";
import type { PieceIndex } from "../core/index.ts";
import { runBytesMax } from "../core/runs.ts";

/** A run ends this long after the previous one, so the pieces of a slow stream never wait. */
export const gatherMs = 25;
/** If taking a run lasts longer, this node is the bottleneck. The next one gets as long, up to this. */
const gatherMsMax = 200;
/** A larger chunk is a run by itself, so its whole pieces are taken without a copy. */
const gatheredChunkBytesMax = 512 * 1024;

/**
 * Run buffers that earlier streams have left. The first touch of a new one costs more than the copy into
 * it. The next full garbage collection frees them.
 */
const spares: WeakRef<Buffer>[] = [];
const sparesMax = 8;

export interface PieceRun {
  /** The size of the blob. */
  readonly bytes: number;
  readonly first: PieceIndex;
  readonly count: number;
  /** Called with each chunk once its bytes are no longer needed. */
  readonly onChunk?: (chunk: Uint8Array) => void;
  /** Without it, pieces are taken one by one. */
  readonly gather?: Gathering | undefined;
}

interface Gathering {
  readonly env: Pick<Env, "clock">;
  readonly countMax: number;
  /** Returns true if the pieces before this one may wait for it. */
  mayJoin(piece: PieceIndex): boolean;
}

/** `content` has whole pieces, and is valid until the call settles. */
type Take = (first: PieceIndex, content: Uint8Array) => Promise<void>;

/**
 * Passes the pieces to `take` in order, one call at a time. `chunks` must start at the first piece's first
 * byte. If they fail, the complete pieces are still taken.
 */
export async function cutIntoPieces(
  chunks: AsyncIterable<Uint8Array>,
  run: PieceRun,
  take: Take,
): Promise<void> {
  const size = pieceBytes(run.bytes);
  const runBytes = Math.min(run.count, run.gather?.countMax ?? 1) * size;
  const grant = run.gather && memoryBudget(run.gather.env).tryTake(runBytes);
  const isShared = grant && runBytes > runBytesMax / 2 && runBytes <= runBytesMax;
  const memory = isShared ? takeSpare() : Buffer.allocUnsafe(grant ? runBytes : size);
  const cutter = new Cutter(run, memory.subarray(0, runBytes), take);
  try {
    for await (const chunk of chunks) {
      const isLast = await cutter.add(chunk);
      run.onChunk?.(chunk);
      if (!isLast) continue;
      // Only now has every call of `take` succeeded. After a failure, a write may still use the memory.
      if (isShared && spares.length < sparesMax) spares.push(new WeakRef(memory));
      return;
    }
  } finally {
    await cutter.flush().finally(() => grant?.release());
  }
  throw new IoError(
    "interrupted",
    `the upstream response ended in the middle of piece ${cutter.next}`,
  );
}

function takeSpare(): Buffer {
  while (spares.length > 0) {
    const spare = spares.pop()?.deref();
    if (spare !== undefined) return spare;
  }
  return Buffer.allocUnsafeSlow(runBytesMax);
}

class Cutter {
  /** The piece that is arriving. */
  next: PieceIndex;
  readonly #run: PieceRun;
  readonly #take: Take;
  /** Holds the complete pieces from `#first`, and then the start of `next`. */
  readonly #buffer: Buffer;
  #first: PieceIndex;
  #completeBytes = 0;
  #filledBytes = 0;
  /** The latest flush. The buffer is in use until it resolves, and a failure is final. */
  #flushed = Promise.resolve();
  /** Monotonic time at which the current run ends. */
  #dueMs = Number.NEGATIVE_INFINITY;
  #timer: Timer | null = null;

  constructor(run: PieceRun, buffer: Buffer, take: Take) {
    this.#run = run;
    this.#take = take;
    this.#buffer = buffer;
    this.#first = run.first;
    this.next = run.first;
  }

  /** Returns true once the last piece is complete. */
  async add(chunk: Uint8Array): Promise<boolean> {
    const { bytes, first, count } = this.#run;
    await this.#flushed;
    for (let at = 0; at < chunk.length;) {
      const { start, end } = pieceRange(bytes, this.next);
      const hasWholePiece =
        this.#filledBytes === this.#completeBytes && end - start <= chunk.length - at;
      if (hasWholePiece && chunk.length > gatheredChunkBytesMax) {
        at += await this.#takeInPlace(chunk.subarray(at));
        if (this.next === first + count) return true;
        continue;
      }
      const pieceEnd = this.#completeBytes + end - start;
      const part = chunk.subarray(at, at + pieceEnd - this.#filledBytes);
      this.#buffer.set(part, this.#filledBytes);
      at += part.length;
      this.#filledBytes += part.length;
      if (this.#filledBytes < pieceEnd) break;
      this.#completeBytes = pieceEnd;
      const isLast = ++this.next === first + count;
      if (isLast || !this.#waitForNext()) await this.flush();
      if (isLast) return true;
    }
    return false;
  }

  flush(): Promise<void> {
    this.#timer?.cancel();
    this.#timer = null;
    if (this.#completeBytes > 0) this.#flushed = this.#takeComplete();
    return this.#flushed;
  }

  /** Takes one run from `content`, which begins with the whole next piece. Returns its size. */
  async #takeInPlace(content: Uint8Array): Promise<number> {
    await this.flush();
    const { bytes, first, count, gather } = this.#run;
    const { start } = pieceRange(bytes, this.#first);
    const bytesThrough = (piece: PieceIndex): number => pieceRange(bytes, piece).end - start;
    const mayJoin = (piece: PieceIndex): boolean =>
      bytesThrough(piece) <= content.length && gather?.mayJoin(piece) === true;
    const end = Math.min(this.#first + (gather?.countMax ?? 1), first + count);
    do this.next++;
    while (this.next < end && mayJoin(this.next));
    const runBytes = bytesThrough(this.next - 1);
    await this.#take(this.#first, content.subarray(0, runBytes));
    this.#first = this.next;
    return runBytes;
  }

  /** Returns false if the complete pieces must be taken now. Otherwise a timer limits their wait. */
  #waitForNext(): boolean {
    const { gather, first } = this.#run;
    // Runs double in length, so that a swarm gets its first pieces at once.
    const isLongEnough = this.next - this.#first >= this.#first - first;
    if (isLongEnough || this.#filledBytes === this.#buffer.length) return false;
    if (!gather?.mayJoin(this.next)) return false;
    const leftMs = this.#dueMs - this.#nowMs;
    if (leftMs <= 0) return false;
    // The next call of `add` or `flush` throws the error.
    this.#timer ??= gather.env.clock.timer(leftMs, () => void this.flush().catch(() => undefined));
    return true;
  }

  async #takeComplete(): Promise<void> {
    const bytes = this.#completeBytes;
    this.#completeBytes = 0;
    const startMs = this.#nowMs;
    await this.#take(this.#first, this.#buffer.subarray(0, bytes));
    this.#buffer.copyWithin(0, bytes, this.#filledBytes);
    this.#filledBytes -= bytes;
    this.#first = this.next;
    this.#dueMs = this.#nowMs + Math.min(Math.max(this.#nowMs - startMs, gatherMs), gatherMsMax);
  }

  get #nowMs(): number {
    return this.#run.gather?.env.clock.monotonic() ?? 0;
  }
}
