// Loads the objects and the multipart upload that a released registry left in its bucket, and
// opens its data directory. The S3 server is the one in memory, because a real one cannot be given an
// upload's ID.

import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { startTestS3 } from "@sampan/registry/blobs/s3/testing";
import { checkBlobsAndUploads, type RecordedObject } from "./bucket.ts";
import { openFixture } from "./fixture.ts";

interface RecordedBucket {
  readonly objects: readonly RecordedObject[];
  readonly multiparts: readonly {
    readonly id: string;
    readonly key: string;
    readonly parts: readonly { readonly number: number; readonly base64: string }[];
  }[];
}

for (const [version, uploadCount] of Object.entries({ "0.3.0": 2, "0.4.0": 3 })) {
  test(`a bucket of release ${version} has its blobs, and its uploads can be finished`, (context) =>
    checkBucket(context, `bucket-${version}`, uploadCount));
}

async function checkBucket(
  context: TestContext,
  archive: string,
  uploadCount: number,
): Promise<void> {
  const fixture = await openFixture(context, archive);
  const { objects, multiparts } = await fixture.read<RecordedBucket>("bucket.json");
  const { bucket, endpoint, close } = await startTestS3(fixture.createEnv().clock, {
    bucket: "blobs",
    accessKeyId: "test",
  });
  context.after(close);
  for (const { key, base64, metadata } of objects)
    bucket.put(key, Buffer.from(base64, "base64"), metadata);
  for (const { id, key, parts } of multiparts) {
    bucket.multiparts.set(id, { key, parts: new Map() });
    for (const { number, base64 } of parts)
      bucket.putPart(id, number, Buffer.from(base64, "base64"));
  }
  const flags = {
    blobs: "s3://blobs/registry",
    s3Endpoint: endpoint,
    s3AccessKey: "test",
    s3SecretKey: "test",
  };
  assert.equal(bucket.multiparts.size, 1);
  await checkBlobsAndUploads(fixture, flags, uploadCount);
  assert.equal(bucket.multiparts.size, 0);
}
