// One pass over a stored blob that computes its digest and the hashes of its pieces, in the hash workers.

import { IoError } from "@sampan/env";
import { digestAlgorithm, digestHex, pieceBytes } from "@sampan/oci/model";
import { type BlobBody, streamBlobBody } from "../../base/index.ts";
import type { SizedBlob } from "../blobs/piece-hashes.ts";
import { copyInto, newBuffer } from "./upload-buffers.ts";
import type { HashPool } from "./uploads/hash-pool.ts";
import { readInSteps } from "./uploads/stored-hash.ts";

/** An upload that needs the same thread waits for one step at most. */
const stepBytes = 1024 * 1024;

export interface Pass extends SizedBlob {
  readonly body: BlobBody;
  /** May delay the pass, or end it by throwing. */
  beforeStep(): Promise<void>;
}

/** Returns null if the digest does not match. */
export async function hashBody(pool: HashPool, pass: Pass): Promise<Uint8Array | null> {
  const { body, bytes, digest } = pass;
  const buffer = newBuffer(stepBytes);
  const streams = [pool.start(digestAlgorithm(digest)), pool.start("sha256", pieceBytes(bytes))];
  try {
    const steps =
      body.type === "file" ? readInSteps(body, buffer.bytes) : gather(body, buffer.bytes);
    for await (const count of steps) {
      await pass.beforeStep();
      await Promise.all(streams.map((stream) => stream.update(buffer, count)));
    }
    const [whole, pieces] = await Promise.all(streams.map((stream) => stream.finish()));
    if (typeof whole !== "string" || typeof pieces !== "string") {
      throw new IoError("io", "the hashing worker has exited");
    }
    return whole === digestHex(digest) ? Buffer.from(pieces, "hex") : null;
  } finally {
    for (const stream of streams) stream.abandon();
  }
}

/** Like `readInSteps`, for any body. */
async function* gather(body: BlobBody, into: Buffer): AsyncGenerator<number> {
  let filled = 0;
  for await (const chunk of streamBlobBody(body)) {
    for (let at = 0; at < chunk.length;) {
      const part = chunk.subarray(at, at + into.length - filled);
      copyInto(into, part, filled);
      at += part.length;
      filled = (filled + part.length) % into.length;
      if (filled === 0) yield into.length;
    }
  }
  if (filled > 0) yield filled;
}
