// Measures the disk space that the unfinished uploads of all processes take.

import type { Store } from "@sampan/kv/txn";
import { type BlobStore, withSnapshot } from "../../../base/index.ts";
import { listUploadsOlder, type UploadPage } from "../../uploads/uploads.ts";

const uploadsPage = 256;

export async function unfinishedBytes(store: Store, blobs: BlobStore): Promise<number> {
  let bytes = 0;
  for (let after: string | null = null; ;) {
    const page: UploadPage = await withSnapshot(store, (reader) =>
      listUploadsOlder(reader, { beforeMs: Number.POSITIVE_INFINITY, after, limit: uploadsPage }),
    );
    for (const { location } of page.uploads) bytes += (await blobs.stat(location))?.bytes ?? 0;
    if (page.next === null) return bytes;
    after = page.next;
  }
}
