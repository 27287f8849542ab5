// The S3 destination of backups against the test server, which can inject faults.

import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { createBackup, listBackups, openDestination, verifyBackup } from "@sampan/backup";
import { createMemorySource, destinationConformance } from "@sampan/backup/testing";
import { createNodeEnv } from "@sampan/env/node";
import { startTestS3 } from "@sampan/registry/blobs/s3/testing";

const quiet = { level: "error", format: "json", stream: { write: () => undefined } } as const;
const env = createNodeEnv({ service: "test", log: quiet });
const { signal } = new AbortController();
const partBytes = 5 * 1024 * 1024;

async function open(t: TestContext, bucket = "backups") {
  const credentials = { accessKeyId: "key", secretAccessKey: "secret" };
  const server = await startTestS3(env.clock, { bucket: "backups", accessKeyId: "key" });
  const { endpoint } = server;
  const target = { bucket, region: "us-east-1", endpoint, pathStyle: true, credentials };
  const destination = await openDestination(env, { s3: { ...target, prefix: "a/b", partBytes } });
  t.after(async () => {
    destination.close();
    await server.close();
  });
  return { server, destination };
}

destinationConformance("S3", async (t) => {
  const { server, destination } = await open(t);
  server.fault = () => ({ type: "sparse-pages" });
  return destination;
});

test("a backup to S3 resumes after a full bucket, and survives a lost response", async (t) => {
  const { server, destination } = await open(t);
  const source = createMemorySource({ blobs: [Buffer.alloc(partBytes + 1)] });
  server.fault = ({ operation }) =>
    operation === "UploadPart" || operation === "AbortMultipartUpload"
      ? { type: "refuse", status: 403, code: "QuotaExceeded" }
      : null;
  await assert.rejects(createBackup(env, { source, destination }, {}, signal), {
    code: "disk-full",
    message: /^s3:\/\/backups\/a\/b\/blobs\/sha256\/.* the destination is full/,
  });
  server.fault = ({ operation, count }) =>
    operation === "CompleteMultipartUpload" && count === 1 ? { type: "done-but-cut" } : null;
  await createBackup(env, { source, destination }, {}, signal);
  // The rerun aborted the upload that the first run could not.
  assert.equal(server.counts.get("AbortMultipartUpload"), 2);
  assert.deepEqual((await verifyBackup(env, destination, {}, signal)).problems, []);
});

test("a listing skips the rest of a folder that is too deep, and nothing after it", async (t) => {
  const { server, destination } = await open(t);
  const deep = Array.from({ length: 20 }, (_, index) => `backups/a/parts/${index}/chunk`);
  const shallow = ["backups/a/manifest", "backups/a/records", "backups/b/manifest"];
  for (const path of [...deep, ...shallow]) await destination.write(path, Buffer.of(1));
  server.fault = () => ({ type: "sparse-pages" });
  const listed: string[] = [];
  for await (const path of destination.list("backups/", 1)) listed.push(path);
  assert.deepEqual(
    listed.filter((path) => !deep.includes(path)),
    shallow,
  );
  assert.ok(listed.length > shallow.length && listed.length < deep.length, listed.join());
});

test("a missing bucket is not taken for an empty destination", async (t) => {
  const { destination } = await open(t, "mistyped");
  await assert.rejects(
    listBackups(destination),
    /s3:\/\/mistyped\/.*NoSuchBucket.*check the bucket/,
  );
});
