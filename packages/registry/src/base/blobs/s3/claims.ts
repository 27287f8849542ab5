// Ensures that only one content is ever written to a blob's key, even if several registries finish
// the same upload and the service rejects or ignores conditional writes.
//
//   1. PUT     <key>.upload.<content id>    an empty object: the claim
//   2. LIST    <key>.upload.                give up if there is a claim for other content
//   3. HEAD    <key>                        give up if the object exists
//   4. write the object, then delete the claim
//
// Of two writers, the one that lists later sees the other's claim. If that claim is already gone,
// the object exists and step 3 sees it, because claims are deleted only after the object was written
// or when the location is deleted. A stalled writer or a delayed retry therefore writes the same
// bytes or none. Both writers may give up; the client then starts a new upload. This relies on
// listings that include every completed write.

import { createHash } from "node:crypto";
import type { ChunkedBody, Objects } from "@sampan/oci/objects";

/** Follows the blob's key in the key of a claim. */
export const claimInfix = ".upload.";

/** The key of the claim to write `bytes` with a single PUT. */
export async function claimForBytes(objectKey: string, bytes: ChunkedBody): Promise<string> {
  return `${objectKey}${claimInfix}b${await hashOfPart(bytes)}`;
}

/** A part is identified by the hash of its bytes, or else by its ETag. */
export interface ClaimedPart {
  readonly etag: string | null;
  readonly hash?: string;
}

/**
 * Identifies a part that a retry may send again. Its ETag would not do: with SSE-KMS, the same bytes
 * get another one each time, and the retry would contest the claim of the first attempt.
 */
export async function hashOfPart(bytes: ChunkedBody): Promise<string> {
  const hash = createHash("sha256");
  for await (const chunk of bytes.chunks()) hash.update(chunk);
  return hash.digest("hex");
}

/** The key of the claim to complete a multipart upload. The service checks the parts' ETags. */
export function claimForParts(
  objectKey: string,
  uploadId: string,
  parts: readonly ClaimedPart[],
): string {
  const content = JSON.stringify([uploadId, parts.map((part) => part.hash ?? part.etag)]);
  return `${objectKey}${claimInfix}p${sha256(content)}`;
}

export type ClaimOutcome = "granted" | "contested" | "object-exists";

/** Runs steps 1 to 3. The caller may write the object only if the claim is granted. */
export async function claimObject(
  objects: Objects,
  objectKey: string,
  claimKey: string,
): Promise<ClaimOutcome> {
  await objects.put(claimKey, Buffer.alloc(0));
  const { keys, more } = await objects.list(objectKey + claimInfix, null, 100);
  if ((await objects.head(objectKey)) !== null) return "object-exists";
  return more || keys.some((key) => key !== claimKey) ? "contested" : "granted";
}

function sha256(content: string): string {
  return createHash("sha256").update(content).digest("hex");
}
