// Records the uploads that the bucket has failed since it last stored a blob.

import { type Clock, errorCode, errorMessage } from "@sampan/env";
import { type BlobStore, type BlobUpload, uploadConflict } from "../blobs.ts";
import { overriding } from "../overriding.ts";

export interface WriteFailures {
  readonly uploads: number;
  readonly firstMs: number;
  readonly lastMs: number;
  readonly lastError: string;
}

/** Clients cause these by racing with themselves. */
const harmlessCodes: readonly (string | null)[] = [uploadConflict, "closed", "not-found"];

export function watchWrites(
  clock: Clock,
  store: BlobStore,
): { blobs: BlobStore; writeFailures(): WriteFailures | null } {
  let failures: WriteFailures | null = null;

  function watch(upload: BlobUpload): BlobUpload {
    const wasComplete = upload.isComplete === true;
    let hasFailed = false;
    function record(error: unknown): never {
      // An upload repeats its first error in every later call.
      if (hasFailed || harmlessCodes.includes(errorCode(error))) throw error;
      hasFailed = true;
      const lastMs = clock.now();
      const { uploads, firstMs } = failures ?? { uploads: 0, firstMs: lastMs };
      failures = { uploads: uploads + 1, firstMs, lastMs, lastError: errorMessage(error) };
      throw error;
    }
    return overriding(upload, {
      append: (chunk) => upload.append(chunk).catch(record),
      close: () => upload.close().catch(record),
      async commit() {
        await upload.commit().catch(record);
        if (!wasComplete) failures = null;
      },
    });
  }

  const blobs = overriding(store, {
    create: async () => watch(await store.create()),
    async open(location) {
      const upload = await store.open(location);
      return upload && watch(upload);
    },
  });
  return { blobs, writeFailures: () => failures };
}
