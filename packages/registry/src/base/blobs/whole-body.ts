// Reads a whole blob body into memory. Use it only for content that is known to be small.

import { open } from "node:fs/promises";
import { IoError } from "@sampan/env";
import type { BlobBody } from "./blobs.ts";
import { explained } from "./file-errors.ts";

export async function readBlobBody(body: BlobBody): Promise<Buffer> {
  if (body.type === "bytes") return Buffer.from(body.bytes);
  if (body.type === "file") return explained(body.path, () => readFile(body));
  return Buffer.concat(await Array.fromAsync(await body.open()));
}

async function readFile({ path, start, end }: BlobBody & { type: "file" }): Promise<Buffer> {
  const buffer = Buffer.allocUnsafe(end - start);
  const file = await open(path);
  try {
    for (let filled = 0; filled < buffer.byteLength;) {
      const rest = buffer.byteLength - filled;
      const { bytesRead } = await file.read(buffer, filled, rest, start + filled);
      if (bytesRead === 0)
        throw new IoError("corrupt", `${path} is truncated at byte ${start + filled}`);
      filled += bytesRead;
    }
    return buffer;
  } finally {
    await file.close();
  }
}
