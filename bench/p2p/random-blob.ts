// Generates blobs of new, incompressible content, and verifies their copies.

import { createHash, randomFillSync } from "node:crypto";
import { closeSync, fsyncSync, openSync, writeFileSync } from "node:fs";
import { launch } from "#harness/command";
import type { Blob } from "./way.ts";

const chunkBytes = 1024 * 1024;

export function randomBlob(file: string, bytes: number): Blob {
  const hash = createHash("sha256");
  const buffer = Buffer.alloc(chunkBytes);
  const fd = openSync(file, "w");
  for (let left = bytes; left > 0; left -= chunkBytes) {
    const chunk = randomFillSync(buffer.subarray(0, Math.min(left, chunkBytes)));
    hash.update(chunk);
    writeFileSync(fd, chunk);
  }
  // The kernel would otherwise write the file back during the first round.
  fsyncSync(fd);
  closeSync(fd);
  return { file, bytes, hash: hash.digest("hex") };
}

/** Throws if the file differs from the blob. */
export async function verifyCopy(file: string, blob: Blob): Promise<void> {
  await launch("cmp", [file, blob.file]).succeeded();
}

/** Returns the hash in hex. */
export function sha256(content: Uint8Array): string {
  return createHash("sha256").update(content).digest("hex");
}
