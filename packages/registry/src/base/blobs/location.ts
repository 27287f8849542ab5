// The format of a blob location: `<2 hex>/<uuid>`, where the two digits are the first of the UUID.
// Locations therefore sort like their UUIDs, and each directory holds about 1/256 of the blobs. A
// location is random, so it reveals nothing about the content and is never reused.

import { IoError, type Random } from "@sampan/env";
import type { BlobLocation } from "./blobs.ts";

const pattern = /^([0-9a-f]{2})\/\1[0-9a-f]{6}-[0-9a-f]{4}-[0-9a-f]{4}-[0-9a-f]{4}-[0-9a-f]{12}$/;

export function newBlobLocation(random: Random): BlobLocation {
  const uuid = random.uuid();
  return checkBlobLocation(`${uuid.slice(0, 2)}/${uuid}`);
}

/** Returns null if the text is not a location. Only parsed locations may become paths. */
export function parseBlobLocation(text: string): BlobLocation | null {
  return pattern.test(text) ? (text as BlobLocation) : null;
}

/** Parses a location from a stored record. Throws `corrupt` if it is malformed. */
export function checkBlobLocation(text: string): BlobLocation {
  const location = parseBlobLocation(text);
  if (location === null)
    throw new IoError("corrupt", `invalid blob location: ${JSON.stringify(text)}`);
  return location;
}

/** Returns the name of the location's directory. */
export function blobShard(location: BlobLocation): string {
  return location.slice(0, 2);
}
