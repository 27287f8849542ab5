// Loads the objects and the multipart upload that a released registry left in its bucket, and
// opens its data directory. The S3 server is the one in memory, because a real one cannot be given an
// upload's ID.

import assert from "node:assert/strict";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { startTestS3 } from "@sampan/registry/blobs/s3/testing";
import { formatAddress } from "@sampan/server/config";
import { openFixture } from "./fixture.ts";
import {
  assertContent,
  assertUndamaged,
  createClient,
  type RecordedContent,
} from "./registry-client.ts";
import { registryRole } from "./sandbox.ts";

interface Expected {
  readonly content: RecordedContent;
  /** One is shorter than a part, and one has a part and a tail. Since 0.4.0, one is staged in its record. */
  readonly uploads: readonly {
    readonly location: string;
    readonly sentBytes: number;
    readonly rest: string;
    readonly digest: string;
  }[];
}

interface RecordedBucket {
  readonly objects: readonly {
    readonly key: string;
    readonly base64: string;
    readonly metadata: Readonly<Record<string, string>>;
  }[];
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
  const { sandbox, path, createEnv, read } = await openFixture(context, archive);
  const { content, uploads } = await read<Expected>("expected.json");
  const { objects, multiparts } = await read<RecordedBucket>("bucket.json");
  const env = createEnv();
  const { bucket, endpoint, close } = await startTestS3(env.clock, {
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
    supernodeListen: "off",
    blobs: "s3://blobs/registry",
    s3Endpoint: endpoint,
    s3AccessKey: "test",
    s3SecretKey: "test",
  };
  const { listen } = await sandbox.start(registryRole(env, join(path, "data"), flags));
  const send = createClient(`http://${formatAddress(listen)}`);

  await assertContent(send, content);
  assert.deepEqual([uploads.length, multiparts.length], [uploadCount, 1]);
  for (const { location, sentBytes, rest, digest } of uploads) {
    assert.equal((await send("GET", location)).headers.get("range"), `0-${sentBytes - 1}`);
    const last = { body: Buffer.from(rest), type: "application/octet-stream" };
    assert.equal((await send("PUT", `${location}?digest=${digest}`, last)).status, 201);
    await assertContent(send, [[`/v2/library/app/blobs/${digest}`, digest]]);
  }
  assert.equal(bucket.multiparts.size, 0);
  await assertUndamaged(send, 1);
}
