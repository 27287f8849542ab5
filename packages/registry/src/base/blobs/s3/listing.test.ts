// Listings with short and empty pages, and a service that cannot list multipart uploads.

import assert from "node:assert/strict";
import { test } from "node:test";
import { beginUpload, resumeUpload, startS3World } from "../testing/s3-world.ts";

const small = Buffer.from("layer");

test("commits, listings and deletions continue through short and empty pages", async (t) => {
  const { s3, open, keys } = await startS3World(t);
  s3.fault = () => ({ type: "sparse-pages" });
  const blobs = await open();
  const [one, two] = [await beginUpload(blobs, small), await beginUpload(blobs, small)];
  await (await resumeUpload(blobs, one, small)).commit();
  for (const id of ["a", "b", "c"]) {
    s3.bucket.put(`blobs/${two}.upload.${id}`, small, {});
    s3.bucket.start(`blobs/${two}`);
  }
  const sorted = [one, two].sort();
  assert.deepEqual(await blobs.list(null, 10), sorted);
  assert.deepEqual(await blobs.list(sorted[0] ?? null, 1), sorted.slice(1));
  await blobs.delete(two);
  assert.deepEqual([keys(), s3.bucket.multiparts.size], [[`blobs/${one}`], 0]);
});

test("the claim of another installation is found after an empty page", async (t) => {
  const { s3, open } = await startS3World(t);
  s3.fault = () => ({ type: "sparse-pages" });
  const ids = [crypto.randomUUID(), crypto.randomUUID()].sort();
  let found: readonly string[] = [];
  await open({
    async inspect({ claims }) {
      for (const id of ids) await claims.add(id);
      found = await claims.list();
      return null;
    },
  });
  assert.deepEqual(found, ids);
});

test("a listing that cannot be continued is an error, not a short list", async (t) => {
  const { s3, open } = await startS3World(t);
  const blobs = await open();
  const truncated = (rest: string) =>
    `<ListBucketResult><IsTruncated>true</IsTruncated>${rest}</ListBucketResult>`;
  for (const [text, message] of [
    [truncated(""), /no continuation token/],
    [truncated("<NextContinuationToken>a</NextContinuationToken>"), /repeats a page/],
    [truncated("<Contents><Key>a</Key></Contents>"), /repeats a page/],
    ["<html><body>Back soon</body></html>", /not a listing/],
  ] as const) {
    s3.fault = () => ({ type: "other-body", text });
    await assert.rejects(blobs.list(null, 10), message);
  }
});

test("abandoned uploads are aborted on a service that cannot list them", async (t) => {
  const { s3, open, keys } = await startS3World(t);
  s3.fault = ({ operation }) =>
    operation === "ListMultipartUploads"
      ? { type: "refuse", status: 501, code: "NotImplemented" }
      : null;
  const [blobs, other] = [await open(), await open()];
  const large = Buffer.alloc(6 * 1024 * 1024);
  const [noted, damaged] = [await beginUpload(other, large), await beginUpload(blobs, large)];
  s3.bucket.put(`blobs/${damaged}.upload`, small, {});
  assert.equal(s3.bucket.multiparts.size, 2);
  await blobs.delete(noted);
  await blobs.delete(damaged);
  assert.deepEqual([keys(), s3.bucket.multiparts.size], [[], 0]);
});
