// Tells whether a file still has the content that its system package installed.
//
// The package database may come later in the layer, or in another layer, so the reader does not know which
// algorithm it uses. An index therefore stores the start of a file's checksum in each of them. Three bytes
// are enough to notice an overwritten file. They need not resist forgery, because the author of an image
// can also edit its database.

import { createHash } from "node:crypto";
import type { FileContent } from "../detectors/detector.ts";

const algorithms = ["md5", "sha1", "sha256"];
const checksumBytes = 3;
const chunkBytes = 1024 * 1024;

export const checksumChars = (checksumBytes / 3) * 4;
/** Stands in a list for a file whose checksum the database does not record. It is not base64. */
export const noChecksum = "-".repeat(checksumChars);

/** Returns the stored form of a checksum. */
export function shortChecksum(checksum: Buffer | undefined): string {
  if (checksum === undefined || checksum.length < checksumBytes) return noChecksum;
  return checksum.toString("base64", 0, checksumBytes);
}

/** Returns the stored forms of the file's checksums, one for each algorithm. */
export function checksumsOf(content: FileContent, size: number): string[] {
  const hashes = algorithms.map((algorithm) => createHash(algorithm));
  for (let offset = 0; offset < size; offset += chunkBytes) {
    const chunk = content.read(offset, chunkBytes);
    for (const hash of hashes) hash.update(chunk);
  }
  return hashes.map((hash) => shortChecksum(hash.digest()));
}
