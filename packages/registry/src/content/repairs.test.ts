// Tests the repairs that replace a damaged core record.

import assert from "node:assert/strict";
import test from "node:test";
import { lastNumbers, nextNumber } from "../base/meta/settings.ts";
import { brokenInvariants } from "../base/meta/testing/invariants.ts";
import {
  digestOf,
  location,
  nowMs,
  repository,
  value,
  withMeta,
} from "../base/meta/testing/meta-world.ts";
import { damageAndRepair } from "../base/meta/testing/repair.ts";
import { commitBlob, deleteBlob, listBlobRepositories } from "./blobs/blob-links.ts";
import { findLocations, locationOwners } from "./blobs/locations.ts";
import { referenceRows } from "./references.ts";

const of = { repository: repository("library/app"), digest: digestOf("blob") };
const upload = {
  ...of,
  location: location("place"),
  bytes: 7,
  uploadId: null,
  isStored: () => true,
  nowMs,
};

test("a repaired sequence gives out no number twice, also after a second repair", () =>
  withMeta({}, async ({ store }) => {
    const numbers: number[] = [];
    for (const year of [2027, 2028, 2029]) {
      await store.transact(async (each) => numbers.push(await nextNumber(each, "robot-id")));
      await damageAndRepair(store, lastNumbers.key("robot-id"), Date.UTC(year, 0));
    }
    const [first = 0, second = 0, third = 0] = numbers;
    assert.ok(first + 1_000_000 < second && second + 1_000_000 < third && third < 1_000_000_000);
  }));

test("the repaired reference of a blob link has the link's state", () =>
  withMeta({}, async ({ store, read }) => {
    const repaired = async () => {
      await damageAndRepair(store, referenceRows.key({ ...of, kind: "link" }), nowMs);
      assert.deepEqual(await read(brokenInvariants), []);
      return read((reader) => listBlobRepositories(reader, of.digest, 10));
    };
    value(await commitBlob(store, upload));
    assert.deepEqual(await repaired(), [of.repository]);
    value(await deleteBlob(store, { ...of, nowMs }));
    assert.deepEqual(await repaired(), []);
  }));

test("a repaired location still has an owner, so the sweep leaves its bytes", () =>
  withMeta({}, async ({ store, read }) => {
    value(await commitBlob(store, upload));
    await damageAndRepair(store, locationOwners.key(upload.location), nowMs);
    const [owner] = await read((reader) => findLocations(reader, [upload.location]));
    assert.equal(owner?.type, "blob");
  }));
