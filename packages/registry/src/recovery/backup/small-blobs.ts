// Reads a batch of small blobs for a backup, from their listed locations and without their records. A
// blob that is not there is left to `readHeldBlob`, which looks further and reports the cause.

import { dirname } from "node:path";
import { isOnLocalDisk, SmallFiles } from "@sampan/backup/small-files";
import type { BlobItem } from "@sampan/backup/source";
import { IoError } from "@sampan/env";
import { forEachConcurrently } from "@sampan/env/async";
import { type BlobStore, parseBlobLocation, readBlobBody } from "../../base/index.ts";

/** A backup reads four batches at once. Files leave half of the thread pool to pulls. */
const readsAtOnce = { files: 2, remote: 8 };

export type ReadSmallBlobs = (
  wanted: readonly Pick<BlobItem, "location" | "bytes">[],
) => Promise<(Uint8Array | null)[]>;

export function createSmallBlobReader(blobs: BlobStore): ReadSmallBlobs {
  const smallFiles = new SmallFiles();
  return async (wanted) => {
    const bodies = wanted.map(({ location, bytes }) => {
      const parsed = parseBlobLocation(location);
      return parsed && blobs.body(parsed, { start: 0, end: bytes });
    });
    const files = bodies.flatMap((body) =>
      body?.type === "file" ? [{ path: body.path, bytes: body.end }] : [],
    );
    const first = files.length === wanted.length ? files[0] : undefined;
    if (first !== undefined && (await isOnLocalDisk(dirname(first.path)))) {
      return await smallFiles.read(files);
    }
    const contents: (Uint8Array | null)[] = wanted.map(() => null);
    const atOnce = blobs.isRemote ? readsAtOnce.remote : readsAtOnce.files;
    let isUnavailable = false;
    await forEachConcurrently(bodies, atOnce, async (body, index) => {
      try {
        if (body !== null && !isUnavailable) contents[index] = await readBlobBody(body);
      } catch (error) {
        if (!(error instanceof IoError)) throw error;
        isUnavailable ||= error.code === "unavailable";
      }
    });
    return contents;
  };
}
