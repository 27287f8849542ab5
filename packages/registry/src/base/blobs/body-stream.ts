// Reads a blob body as a stream of chunks, in bounded memory.

import { open } from "node:fs/promises";
import { IoError } from "@sampan/env";
import type { MemoryBudget } from "@sampan/env/memory";
import type { BlobBody } from "./blobs.ts";
import { explained } from "./file-errors.ts";

/** What a stream from S3 holds: the chunk being sent, and the queues of its connection. */
export const streamMemoryBytes = 256 * 1024;
const largeChunkBytes = 1024 * 1024;
const smallChunkBytes = 64 * 1024;

/** The consumer may keep each chunk. A caller that runs many streams at once passes the budget. */
export async function* streamBlobBody(
  body: BlobBody,
  budget?: MemoryBudget,
): AsyncGenerator<Uint8Array> {
  if (body.type === "bytes") yield body.bytes;
  else if (body.type === "stream") yield* await body.open();
  else yield* streamFile(body, budget);
}

async function* streamFile(
  body: BlobBody & { type: "file" },
  budget: MemoryBudget | undefined,
): AsyncGenerator<Uint8Array> {
  const { path, start, end } = body;
  const file = await explained(path, () => open(path));
  // The consumer still holds one chunk while the next is read.
  const grant = budget?.tryTake(Math.min(end - start, 2 * largeChunkBytes));
  const chunkBytes = grant === null ? smallChunkBytes : largeChunkBytes;
  try {
    for (let position = start; position < end;) {
      const buffer = Buffer.allocUnsafe(Math.min(end - position, chunkBytes));
      const { bytesRead } = await explained(path, () =>
        file.read(buffer, 0, buffer.length, position),
      );
      if (bytesRead === 0) throw new IoError("corrupt", `${path} is truncated at byte ${position}`);
      position += bytesRead;
      yield buffer.subarray(0, bytesRead);
    }
  } finally {
    grant?.release();
    await file.close();
  }
}
