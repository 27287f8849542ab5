// Computes the digest of stored bytes. This is needed for an upload that was resumed after a
// restart or on another process, or whose digest uses a different algorithm than the running hash.

import { open } from "node:fs/promises";
import { assert, IoError } from "@sampan/env";
import { createDigester, type Digest, type DigestAlgorithm } from "@sampan/oci/model";
import type { BlobBody } from "../../../base/index.ts";
import { bufferBytesMax, type UploadBuffers } from "../upload-buffers.ts";
import type { HashPool } from "./hash-pool.ts";

export interface StoredHashDeps {
  readonly pool: UploadBuffers;
  readonly hashes: HashPool;
}

export async function hashStored(
  deps: StoredHashDeps,
  body: BlobBody,
  algorithm: DigestAlgorithm,
): Promise<Digest> {
  if (body.type === "file") {
    // After a worker dies the pool hashes on the main thread, so one retry is enough.
    const hex = (await hashFile(deps, body, algorithm)) ?? (await hashFile(deps, body, algorithm));
    assert(hex !== null, "the main thread hashes what a worker could not");
    return `${algorithm}:${hex}` as Digest;
  }
  const digester = createDigester(algorithm);
  if (body.type === "bytes") digester.update(body.bytes);
  else for await (const part of await body.open()) digester.update(part);
  return digester.finish();
}

async function hashFile(
  deps: StoredHashDeps,
  body: BlobBody & { readonly type: "file" },
  algorithm: DigestAlgorithm,
): Promise<string | null> {
  const hash = deps.hashes.start(algorithm);
  const buffer = deps.pool.take(Math.min(body.end - body.start, bufferBytesMax));
  try {
    for await (const count of readInSteps(body, buffer.bytes)) await hash.update(buffer, count);
    return await hash.finish();
  } finally {
    hash.abandon();
    deps.pool.give(buffer);
  }
}

/** Fills the buffer again and again, and yields the number of bytes in it. */
export async function* readInSteps(
  { path, start, end }: BlobBody & { readonly type: "file" },
  into: Buffer,
): AsyncGenerator<number> {
  const file = await open(path);
  try {
    for (let at = start; at < end;) {
      const { bytesRead } = await file.read(into, 0, Math.min(into.length, end - at), at);
      if (bytesRead === 0) throw new IoError("corrupt", `${path} is truncated at byte ${at}`);
      yield bytesRead;
      at += bytesRead;
    }
  } finally {
    await file.close();
  }
}
