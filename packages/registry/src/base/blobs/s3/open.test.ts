import assert from "node:assert/strict";
import { test } from "node:test";
import { timesAgree } from "@sampan/env";
import { createNodeEnv } from "@sampan/env/node";
import { createSimulatedWorld } from "@sampan/env/simulated";
import type { S3Target } from "@sampan/oci/s3";
import { startTestS3, type TestS3Server } from "../testing/s3-server.ts";
import { openBucketBlobs } from "./open.ts";

const bucket = "blobs";
const quiet = { level: "error", format: "json", stream: { write: () => undefined } } as const;
const { clock } = createNodeEnv({ service: "test", log: quiet });
const accessKeyId = "AKIDEXAMPLE";
const prefix = "registry/";

interface Wrong {
  readonly place?: Partial<S3Target>;
  readonly owner?: string;
  readonly marker?: string;
  readonly code?: string;
}

async function open(wrong: Wrong): Promise<string | null> {
  const s3 = await startTestS3(clock, { bucket, accessKeyId });
  try {
    return await openIn(s3, wrong);
  } finally {
    await s3.close();
  }
}

async function openIn(s3: TestS3Server, wrong: Wrong): Promise<string | null> {
  const { code, marker, owner = "us" } = wrong;
  if (marker !== undefined) s3.bucket.put(`${prefix}sampan.json`, Buffer.from(marker), {});
  if (code !== undefined) s3.fault = () => ({ type: "refuse", status: 403, code });
  const place = {
    bucket,
    region: "us-east-1",
    endpoint: s3.endpoint,
    pathStyle: true,
    credentials: { accessKeyId, secretAccessKey: "top-secret" },
    ...wrong.place,
  };
  const { env } = createSimulatedWorld(1);
  const opened = await openBucketBlobs(env, { place, prefix, owner, redirectSeconds: null });
  if (!opened.ok) return opened.error;
  opened.value.close();
  assert.ok(timesAgree(opened.value.readClock() ?? 0, clock.now()), "the Date header is not read");
  return null;
}

test("a bucket is opened by the one to whom its blobs belong, again and again", async () => {
  const s3 = await startTestS3(clock, { bucket, accessKeyId });
  assert.equal(await openIn(s3, {}), null);
  assert.equal(await openIn(s3, {}), null);
  const other = await openIn(s3, { owner: "them" });
  assert.match(other ?? "", /^s3:\/\/blobs\/registry\/ holds the blobs of another data directory/);
  await s3.close();
});

test("a key that may not do one of the things it will have to do is told at the start", async () => {
  const operations = ["PutObject", "ListObjectsV2", "ListMultipartUploads", "DeleteObject"];
  for (const operation of operations) {
    const s3 = await startTestS3(clock, { bucket, accessKeyId });
    s3.fault = (request) =>
      request.operation === operation
        ? { type: "refuse", status: 403, code: "AccessDenied" }
        : null;
    assert.match((await openIn(s3, {})) ?? "opened", /the key needs permission/, operation);
    await s3.close();
  }
});

test("a service may report that it has no multipart uploads as NoSuchUpload", async (t) => {
  const s3 = await startTestS3(clock, { bucket, accessKeyId });
  t.after(() => s3.close());
  const openWith = (code: string) => {
    s3.fault = ({ operation }) =>
      operation === "ListMultipartUploads" ? { type: "refuse", status: 404, code } : null;
    return openIn(s3, {});
  };
  assert.equal(await openWith("NoSuchUpload"), null);
  assert.match((await openWith("NoSuchBucket")) ?? "opened", /no such bucket/);
});

test("a KMS key that encrypts but does not decrypt prevents the first start", async (t) => {
  const s3 = await startTestS3(clock, { bucket, accessKeyId });
  t.after(() => s3.close());
  s3.fault = ({ operation, key }) =>
    operation === "GetObject" && s3.bucket.objects.has(key)
      ? { type: "refuse", status: 403, code: "AccessDenied" }
      : null;
  const place = { encryption: { type: "sse-kms", keyId: "alias/images" } } as const;
  assert.match((await openIn(s3, { place })) ?? "opened", /permission to use that key/);
});

test("what is wrong with the place is told with the next step, and without the secret", async () => {
  const check = async (wrong: Wrong, expected: RegExp): Promise<void> => {
    const said = await open(wrong);
    assert.match(said ?? "opened", expected);
    assert.doesNotMatch(said ?? "", /top-secret/);
  };
  const credentials = { accessKeyId: "AKIDOTHER", secretAccessKey: "top-secret" };
  await check({ place: { bucket: "absent" } }, /no such bucket; create it.*404 NoSuchBucket/);
  await check({ place: { credentials } }, /access key is unknown; correct s3AccessKey/);
  await check({ code: "SignatureDoesNotMatch" }, /secret key does not match the access key/);
  await check({ code: "AccessDenied" }, /the key needs permission to get, put/);
  await check({ code: "SomethingElse" }, /403 SomethingElse; check the blobs and s3/);
  await check({ marker: "{}" }, /sampan\.json was not written by Sampan; choose another prefix/);
  await check({ marker: "<" }, /sampan\.json was not written by Sampan; choose another prefix/);
  const newer = '{"format":"sampan-blobs","version":2,"owner":"us"}';
  await check({ marker: newer }, /has format 2, but this version supports 1; upgrade Sampan/);
});
