// Services that differ from AWS, imitated by the test server as their users report them.

import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { test } from "node:test";
import type { BlobStore } from "../blobs.ts";
import type { S3Fault, S3Request } from "../testing/s3-server.ts";
import { beginUpload, resumeUpload, type S3World, startS3World } from "../testing/s3-world.ts";
import { partBytesMin } from "./parts.ts";

const hasChecksum = ({ headers }: S3Request): boolean =>
  Object.keys(headers).some((name) => /^x-amz-(sdk-)?checksum-(?!mode)/.test(name));
const hasCondition = ({ headers }: S3Request): boolean => "if-none-match" in headers;
const hasEither = (request: S3Request): boolean => hasChecksum(request) || hasCondition(request);
const hasBody = ({ operation }: S3Request): boolean =>
  operation === "PutObject" || operation === "UploadPart";

/** Pushes a small and a multipart blob, and returns the requests that were sent. */
async function pushBoth(world: S3World, blobs: BlobStore): Promise<S3Request[]> {
  const requests: S3Request[] = [];
  const { fault } = world.s3;
  world.s3.fault = (request) => {
    requests.push(request);
    return fault(request);
  };
  for (const bytes of [randomBytes(100), randomBytes(partBytesMin + 100)]) {
    const location = await beginUpload(blobs, bytes.subarray(0, 50));
    await (await resumeUpload(blobs, location, bytes.subarray(50))).commit();
    assert.ok(world.stored(location)?.equals(bytes));
  }
  return requests;
}

function rejecting(
  isRejected: (request: S3Request) => boolean,
  status: number,
  code: string,
): (request: S3Request) => S3Fault | null {
  return (request) => (isRejected(request) ? { type: "refuse", status, code } : null);
}

for (const [what, isRejected, status, code, checksums, conditions] of [
  ["nothing", () => false, 400, "", true, true],
  ["checksums", hasChecksum, 403, "SignatureDoesNotMatch", false, true],
  ["checksums", hasChecksum, 400, "ExcessHeaderValues", false, true],
  ["conditions", hasCondition, 400, "NotImplemented", true, false],
  ["conditions", hasCondition, 501, "NotImplemented", true, false],
  ["both", hasEither, 400, "InvalidArgument", false, false],
] as const) {
  test(`the start finds out that a service rejects ${what} (${status} ${code})`, async (t) => {
    const world = await startS3World(t);
    world.s3.fault = rejecting(isRejected, status, code);
    const requests = await pushBoth(world, await world.open());
    assert.equal(requests.filter(hasCondition).length, conditions ? 2 : 0);
    for (const request of requests.filter(hasBody)) {
      assert.equal(hasChecksum(request), checksums);
      assert.equal("content-md5" in request.headers, !checksums);
    }
  });
}

test("a service may reject the features on multipart uploads only", async (t) => {
  const world = await startS3World(t);
  const isRejected = (request: S3Request): boolean =>
    request.operation !== "PutObject" && hasEither(request);
  world.s3.fault = rejecting(isRejected, 501, "NotImplemented");
  await pushBoth(world, await world.open());
});

test("features that are switched off are never sent", async (t) => {
  const world = await startS3World(t);
  world.s3.fault = rejecting(hasEither, 403, "AccessDenied");
  await pushBoth(world, await world.open({ checksums: "off", conditionalWrites: "off" }));
});

test("a feature that is switched on fails the start if the service rejects it", async (t) => {
  const world = await startS3World(t);
  world.s3.fault = rejecting(hasEither, 400, "NotImplemented");
  await assert.rejects(world.open({ checksums: "on" }), /400 NotImplemented/);
  await assert.rejects(world.open({ conditionalWrites: "on" }), /400 NotImplemented/);
});

test("a checksum mismatch or an unrelated rejection switches nothing off", async (t) => {
  const world = await startS3World(t);
  const blobs = await world.open();
  for (const fault of [
    rejecting(hasChecksum, 400, "BadDigest"),
    rejecting(hasBody, 400, "InvalidRequest"),
  ]) {
    world.s3.fault = fault;
    await assert.rejects(beginUpload(blobs, randomBytes(10)), { code: "io" });
  }
  world.s3.fault = () => null;
  assert.ok((await pushBoth(world, blobs)).filter(hasBody).every(hasChecksum));
});

test("parts stay equal across pauses and a change of the part size", async (t) => {
  const world = await startS3World(t);
  world.s3.bucket.requiresEqualParts = true;
  const partBytes = partBytesMin + 1_000;
  const blobs = await world.open({ partBytes });
  const whole = randomBytes(3 * partBytes + 7);
  // The first pause has enough bytes for a part that S3 allows, but not for a full one.
  const location = await beginUpload(blobs, whole.subarray(0, partBytesMin));
  await (await resumeUpload(blobs, location, whole.subarray(partBytesMin, partBytes + 1))).close();
  const restarted = await world.open({ partBytes: 2 * partBytes });
  await (await resumeUpload(restarted, location, whole.subarray(partBytes + 1))).commit();
  assert.equal(world.s3.counts.get("UploadPart"), 4);
  assert.ok(world.stored(location)?.equals(whole));
});
