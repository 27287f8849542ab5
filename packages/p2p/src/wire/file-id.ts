// The name of a file's swarm and cache entry: `file:` and 64 hexadecimal digits. It takes the place
// of a blob's digest, but it is not a hash of the content. `parseDigest` rejects it, so no registry
// request can name a file.

import { type Digest, parseDigest } from "@sampan/oci/model";

const prefix = "file:";

export function formatFileId(hash: Uint8Array): Digest {
  return `${prefix}${Buffer.from(hash).toString("hex")}` as Digest;
}

export function isFileId(id: Digest): boolean {
  return id.startsWith(prefix);
}

/** Parses a blob's digest or a file's ID. */
export function parseSwarmId(text: string): ReturnType<typeof parseDigest> {
  return /^file:[0-9a-f]{64}$/.test(text) ? { ok: true, value: text as Digest } : parseDigest(text);
}
