// Two processes finish one upload on a service that ignores conditional writes.

import assert from "node:assert/strict";
import { test } from "node:test";
import { type BlobUpload, uploadConflict } from "../blobs.ts";
import type { TestS3Server } from "../testing/s3-server.ts";
import { beginUpload, resumeUpload, startS3World } from "../testing/s3-world.ts";
import { partBytesMin } from "./parts.ts";

const nothing = Buffer.alloc(0);

/**
 * Runs `first`, and runs all of `second` while the service holds request number `step` of `first`.
 * Returns false if `first` sends fewer requests. Requests that `first` has in flight may be counted.
 */
async function interleave(
  s3: TestS3Server,
  step: number,
  first: () => Promise<unknown>,
  second: () => Promise<unknown>,
): Promise<boolean> {
  let count = 0;
  let until: Promise<unknown> | null = null;
  s3.fault = () => {
    count += 1;
    if (count !== step) return null;
    until = second();
    return { type: "hold", until };
  };
  await first();
  await until;
  s3.fault = () => null;
  return until !== null;
}

for (const [name, stored, firstBytes, secondBytes] of [
  ["two single PUTs", 0, 100, 100],
  ["a single PUT and a multipart upload", 0, 100, partBytesMin],
  ["a multipart upload and a single PUT", 0, partBytesMin, 100],
  ["two multipart uploads", 0, partBytesMin, partBytesMin],
  ["one multipart upload with two last parts", partBytesMin, 100, 100],
] as const) {
  test(`a commit that succeeded keeps its bytes wherever another one stalls: ${name}`, async (t) => {
    const world = await startS3World(t);
    const one = await world.open();
    const other = await world.open();
    const start = Buffer.alloc(stored, 1);
    const winners = new Set<number>();
    for (let step = 1, hasStalled = true; hasStalled; step += 1) {
      const location = await beginUpload(one, start);
      const first = await resumeUpload(one, location, nothing);
      const second = await resumeUpload(other, location, nothing);
      const acknowledged: Buffer[] = [];
      const finish = async (upload: BlobUpload, bytes: number, fill: number): Promise<void> => {
        try {
          await upload.append(Buffer.alloc(bytes, fill));
          await upload.commit();
        } catch {
          return;
        }
        winners.add(fill);
        acknowledged.push(Buffer.concat([start, Buffer.alloc(bytes, fill)]));
      };
      hasStalled = await interleave(
        world.s3,
        step,
        () => finish(first, firstBytes, 2),
        () => finish(second, secondBytes, 3),
      );
      for (const bytes of acknowledged) assert.ok(world.stored(location)?.equals(bytes), `${step}`);
      await one.delete(location);
      assert.deepEqual(world.keys(), []);
      assert.equal(world.s3.bucket.multiparts.size, 0);
    }
    assert.equal(winners.size, 2, "each writer wins in some interleaving");
  });
}

test("the claim of a crashed commit admits the same bytes and no others", async (t) => {
  const world = await startS3World(t);
  const blobs = await world.open();
  const location = await beginUpload(blobs, Buffer.from("start "));
  const commit = async (end: string): Promise<void> =>
    await (await resumeUpload(blobs, location, Buffer.from(end))).commit();
  world.s3.fault = ({ operation }) =>
    operation === "ListObjectsV2" ? { type: "refuse", status: 403, code: "AccessDenied" } : null;
  await assert.rejects(commit("one"), { code: "io" });
  world.s3.fault = () => null;
  // Listing must not take the claim of an unfinished upload for a leftover.
  assert.deepEqual(await blobs.list(null, 10), [location]);
  assert.equal(world.keys().length, 2);
  await commit("one");
  assert.equal(world.stored(location)?.toString(), "start one");
  assert.deepEqual(world.keys(), [`blobs/${location}`]);
});

test("listing deletes the claim of a writer that lost", async (t) => {
  const world = await startS3World(t);
  const blobs = await world.open();
  const location = await beginUpload(blobs, nothing);
  const winner = await resumeUpload(blobs, location, Buffer.from("one"));
  const loser = await resumeUpload(await world.open(), location, Buffer.from("two"));
  // The fourth request of a commit writes the object.
  const lose = (): Promise<void> => assert.rejects(loser.commit(), { code: uploadConflict });
  await interleave(world.s3, 4, () => winner.commit(), lose);
  assert.equal(world.keys().length, 2);
  assert.deepEqual(await blobs.list(null, 10), [location]);
  assert.deepEqual(world.keys(), [`blobs/${location}`]);
});

test("the revision tells whose note was stored if two are written at once", async (t) => {
  const world = await startS3World(t);
  const blobs = await world.open();
  const location = await beginUpload(blobs, nothing);
  const last = await resumeUpload(blobs, location, Buffer.from("one"));
  const overwritten = await resumeUpload(await world.open(), location, Buffer.from("two"));
  await interleave(
    world.s3,
    2,
    () => last.close(),
    () => overwritten.close(),
  );
  assert.notEqual(last.revision, overwritten.revision);
  assert.equal((await blobs.open(location))?.revision, last.revision);
});

test("an upload with unequal parts and a note without a revision can be resumed", async (t) => {
  const world = await startS3World(t);
  const blobs = await world.open();
  const location = await beginUpload(blobs, nothing);
  const { bucket } = world.s3;
  const uploadId = bucket.start(`blobs/${location}`);
  const sent = [Buffer.alloc(partBytesMin, 1), Buffer.alloc(2 * partBytesMin, 2)];
  const parts = sent.map((bytes, index) => ({
    bytes: bytes.byteLength,
    etag: bucket.putPart(uploadId, index + 1, bytes),
  }));
  const note = `${JSON.stringify({ format: 1, uploadId, parts, tail: 3 })}\nabc`;
  const metadata = { "sampan-bytes": String(3 * partBytesMin + 3) };
  bucket.put(`blobs/${location}.upload`, Buffer.from(note), metadata);
  await (await resumeUpload(blobs, location, Buffer.from("de"))).close();
  await (await resumeUpload(blobs, location, Buffer.from("f"))).commit();
  assert.ok(world.stored(location)?.equals(Buffer.concat([...sent, Buffer.from("abcdef")])));
});
