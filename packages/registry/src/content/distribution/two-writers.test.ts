// A request that shares its upload with a writer in another registry. That writer uses the blob store
// directly, as the other registry's endpoint would. No upload is staged here.

import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { computeDigest } from "@sampan/oci/model";
import type { BlobLocation, BlobStore } from "../../base/blobs/blobs.ts";
import { overriding } from "../../base/blobs/overriding.ts";
import type { TestS3Server } from "../../base/blobs/testing/s3-server.ts";
import { resumeUpload, startS3World } from "../../base/blobs/testing/s3-world.ts";
import { RegistryWorld } from "./testing/registry-world.ts";

const repository = "library/app";
const ours = Buffer.from("our bytes");
const theirs = Buffer.from("not ours!");

interface Scene {
  readonly world: RegistryWorld;
  /** The other registry's blob store. */
  readonly other: BlobStore;
  readonly path: string;
  readonly location: BlobLocation;
  /** Runs `work` once, after the next request has opened the upload. */
  afterOpen(work: () => Promise<unknown>): void;
  readonly s3: TestS3Server;
}

async function beginScene(t: TestContext): Promise<Scene> {
  const bucket = await startS3World(t);
  const blobs = await bucket.open();
  const pending: (() => Promise<unknown>)[] = [];
  const open: BlobStore["open"] = async (location) => {
    const upload = await blobs.open(location);
    await pending.pop()?.();
    return upload;
  };
  const world = new RegistryWorld("unused", {
    wrapBlobs: () => overriding(blobs, { isRemote: false, open }),
  });
  await world.start();
  t.after(() => world.stop());
  const path = await world.begin(repository);
  const [location] = await blobs.list(null, 1);
  assert.ok(location !== undefined);
  const other = await bucket.open();
  return { world, other, path, location, afterOpen: (work) => pending.push(work), s3: bucket.s3 };
}

function finishing(path: string, bytes: Buffer): string {
  return `${path}?digest=${computeDigest(bytes)}`;
}

test("a request that loses the race gets 416, and the winner's bytes become the blob", async (t) => {
  const { world, other, path, location, afterOpen } = await beginScene(t);
  afterOpen(async () => (await resumeUpload(other, location, theirs)).commit());
  await world.expect(416, "PUT", finishing(path, ours), { body: ours });
  await world.expect(201, "PUT", finishing(path, theirs));
  const pulled = await world.expect(200, "GET", `/v2/${repository}/blobs/${computeDigest(theirs)}`);
  assert.deepEqual(pulled.body, theirs);
  await world.expect(404, "HEAD", `/v2/${repository}/blobs/${computeDigest(ours)}`);
});

test("a stalled chunk gets 416 with the range that another registry acknowledged", async (t) => {
  const { world, other, path, location, afterOpen } = await beginScene(t);
  afterOpen(async () => (await resumeUpload(other, location, theirs)).close());
  const refused = await world.expect(416, "PATCH", path, { body: "abc" });
  assert.equal(refused.headers.range, `0-${theirs.byteLength - 1}`);
  await world.expect(201, "PUT", finishing(path, theirs));
});

test("a hash is not trusted for other bytes of the same length", async (t) => {
  const { world, other, path, location, s3 } = await beginScene(t);
  const writer = await resumeUpload(other, location, theirs);
  // The other registry's note is delayed until this one has acknowledged a chunk.
  s3.fault = ({ operation }) => {
    if (operation !== "PutObject") return null;
    s3.fault = () => null;
    return { type: "hold", until: world.expect(202, "PATCH", path, { body: ours }) };
  };
  await writer.close();
  await world.expect(400, "PUT", finishing(path, ours));
  await world.expect(404, "HEAD", `/v2/${repository}/blobs/${computeDigest(ours)}`);
});

test("a hash is not trusted for an object that another registry completed", async (t) => {
  const { world, other, path, location } = await beginScene(t);
  const writer = await resumeUpload(other, location, theirs);
  await world.expect(202, "PATCH", path, { body: ours });
  await writer.commit();
  await world.expect(400, "PUT", finishing(path, ours));
});

test("without another writer, chunks are not read back to be hashed", async (t) => {
  const { world, path, s3 } = await beginScene(t);
  s3.fault = ({ operation, key }) =>
    operation === "GetObject" && !key.endsWith(".upload")
      ? { type: "refuse", status: 403, code: "AccessDenied" }
      : null;
  await world.expect(202, "PATCH", path, { body: ours });
  await world.expect(202, "PATCH", path, { body: theirs });
  await world.expect(201, "PUT", finishing(path, Buffer.concat([ours, theirs])));
});
