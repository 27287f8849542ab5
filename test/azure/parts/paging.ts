// Listings that take several responses, with the continuation markers of a real server.

import { deepEqual } from "node:assert/strict";
import { randomUUID } from "node:crypto";
import { test } from "node:test";
import { openDestination } from "@sampan/backup";
import { forEachConcurrently } from "@sampan/env/async";
import type { BlobLocation } from "@sampan/registry/blobs";
import { asOwner, openBucket } from "../../s3/bucket-conformance.ts";
import { createPlace, env } from "../world.ts";

/** Sampan asks for at most 1,000 names in one response. */
const blobCount = 2_100;

const place = await createPlace();
const locations = Array.from({ length: blobCount }, () => randomUUID())
  .map((uuid) => `${uuid.slice(0, 2)}/${uuid}`)
  .sort();
const keys = locations.map((location) => `blobs/${location}`);
await forEachConcurrently(keys, 8, (key) => place.put(key, Buffer.alloc(0)));

for (const limit of [700, blobCount + 1]) {
  test(`the blob store lists each of ${blobCount} blobs once and in order, ${limit} at a time`, async (t) => {
    const { blobs, close } = await openBucket(env, { ...asOwner, azure: place.target });
    t.after(close);
    const listed: BlobLocation[] = [];
    for (
      let page = await blobs.list(null, limit);
      ;
      page = await blobs.list(page.at(-1) ?? null, limit)
    ) {
      listed.push(...page);
      if (page.length < limit) break;
    }
    deepEqual(listed, locations);
  });
}

test("a new process continues a listing from any blob", async (t) => {
  for (const at of [0, 999, 1_999, blobCount - 1]) {
    const { blobs, close } = await openBucket(env, { ...asOwner, azure: place.target });
    t.after(close);
    deepEqual(
      await blobs.list(locations[at] as BlobLocation, 50),
      locations.slice(at + 1, at + 51),
    );
  }
});

test(`a backup destination lists each of ${blobCount} files once`, async (t) => {
  const destination = await openDestination(env, { azure: place.target });
  t.after(() => destination.close());
  const listed: string[] = [];
  for await (const path of destination.list("blobs/")) listed.push(path);
  deepEqual(listed.sort(), keys);
});
