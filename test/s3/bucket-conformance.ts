// The conformance suite of blob stores, on an object store.

import type { Env } from "@sampan/env";
import { blobStoreConformance } from "@sampan/registry/blobs/conformance";
import { type OpenBucketOptions, openBucketBlobs, type S3Blobs } from "@sampan/registry/blobs/s3";

export const asOwner = { owner: "conformance", redirectSeconds: null } as const;

export async function openBucket(env: Env, options: OpenBucketOptions): Promise<S3Blobs> {
  const opened = await openBucketBlobs(env, options);
  if (!opened.ok) throw new Error(opened.error);
  return opened.value;
}

/** Each call of `newPlace` returns the options of an empty blob store. */
export function bucketConformance(
  env: Env,
  name: string,
  newPlace: () => Promise<OpenBucketOptions>,
): void {
  blobStoreConformance(name, async () => {
    const options = await newPlace();
    const first = await openBucket(env, options);
    const second = await openBucket(env, options);
    return {
      blobs: first.blobs,
      reopen: () => second.blobs,
      async dispose(): Promise<void> {
        first.close();
        second.close();
      },
    };
  });
}
