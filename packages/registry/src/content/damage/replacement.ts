// Replaces damaged content with bytes from any source. The new copy is verified and durable before one
// transaction switches the record to it. The sweep removes what a crash leaves in between.

import { IoError } from "@sampan/env";
import { createDigester, digestAlgorithm, manifestBytesMax } from "@sampan/oci/model";
import type { BlobStore } from "../../base/index.ts";
import type { ManifestContent } from "../manifests/content-records.ts";
import { replaceBlobContent, replaceManifestContent } from "./damage.store.ts";
import type { StoredRecord } from "./stored.store.ts";
import type { VerificationDeps } from "./verification.ts";

type Chunks = AsyncIterable<Uint8Array> | Iterable<Uint8Array>;

/** Returns false if the bytes have another digest. Throws if the source or a store fails. */
export async function replaceContent(
  { store, blobs }: VerificationDeps,
  record: StoredRecord,
  chunks: Chunks,
): Promise<boolean> {
  const { kind, digest, content: damaged } = record;
  const content = await storeCopy(blobs, record, chunks);
  if (content === null) return false;
  const replace = kind === "blob" ? replaceBlobContent : replaceManifestContent;
  const replaced = await replace(store, { digest, damaged, content });
  if (!replaced.ok) throw new IoError("unavailable", `cannot record the repair of ${digest}`);
  if (replaced.value !== null) await blobs.delete(replaced.value);
  return true;
}

async function storeCopy(
  blobs: BlobStore,
  record: StoredRecord,
  chunks: Chunks,
): Promise<ManifestContent | null> {
  if (record.content.type === "inline") {
    const parts: Uint8Array[] = [];
    const matches = await copyVerified(record, chunks, (chunk) => parts.push(Buffer.from(chunk)));
    return matches ? { type: "inline", bytes: Buffer.concat(parts) } : null;
  }
  const upload = await blobs.create();
  let isStored = false;
  try {
    if (record.kind === "blob") await upload.expect?.(record.bytes, "rest");
    if (!(await copyVerified(record, chunks, (chunk) => upload.append(chunk)))) return null;
    await upload.commit();
    isStored = true;
    return { type: "location", location: upload.location };
  } finally {
    if (!isStored) {
      await upload.close().catch(() => {});
      await blobs.delete(upload.location);
    }
  }
}

async function copyVerified(
  { kind, digest, bytes }: StoredRecord,
  chunks: Chunks,
  write: (chunk: Uint8Array) => unknown,
): Promise<boolean> {
  const digester = createDigester(digestAlgorithm(digest));
  let left = kind === "blob" ? bytes : manifestBytesMax;
  for await (const chunk of chunks) {
    left -= chunk.length;
    if (left < 0) return false;
    digester.update(chunk);
    await write(chunk);
  }
  return digester.finish() === digest;
}
