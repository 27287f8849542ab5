// Moves whole blobs between a piece store and the delta codec.

import type { Content, DeltaCodec, Scratch } from "@sampan/delta";
import { IoError } from "@sampan/env";
import { pieceCount, pieceRange } from "@sampan/oci/model";
import { piecesPerCall } from "../hashing/hasher.ts";
import { type HeldBlob, writeAll } from "./piece-store.ts";

/** Returns the codec. It is loaded by the first call. */
export type LoadCodec = () => Promise<DeltaCodec>;

const chunkBytes = 1024 * 1024;

/** Returns a complete blob as the codec reads it. The blob must stay open until `stack` is disposed of. */
export async function contentOf(
  codec: DeltaCodec,
  held: HeldBlob,
  stack: DisposableStack,
): Promise<Content> {
  const { bytes, file } = held;
  if (file !== null) return { fd: file.fd, size: bytes };
  async function* chunks(): AsyncGenerator<Uint8Array> {
    for (let at = 0; at < bytes; at += chunkBytes)
      yield await held.read(at, Math.min(at + chunkBytes, bytes));
  }
  return stack.use(await codec.spool(chunks(), bytes)).content;
}

/** Fills an empty blob and verifies it. After a failure, the blob is deleted and released. */
export async function storeWhole(held: HeldBlob, content: Scratch): Promise<void> {
  const { bytes, digest } = held;
  const [count, step] = [pieceCount(bytes), piecesPerCall(bytes)];
  try {
    for (let first = 0; first < count; first += step) {
      const pieces = await Promise.all(
        Array.from({ length: Math.min(step, count - first) }, async (_, index) => {
          const { start, end } = pieceRange(bytes, first + index);
          const chunks = await Array.fromAsync(content.read(start, end));
          return { piece: first + index, content: Buffer.concat(chunks), hash: null };
        }),
      );
      await writeAll(held, pieces);
      held.advanceDigest();
    }
    if (!(await held.prove()))
      throw new IoError("digest-mismatch", `digest mismatch in the stored copy of ${digest}`);
  } catch (error) {
    held.forget();
    held.release();
    throw error;
  }
}
