import { deepEqual, equal, ok } from "node:assert/strict";
import { test } from "node:test";
import { blockListId, computeDigest } from "@sampan/oci/model";
import {
  confirms,
  type DatedEntry,
  type Revised,
  revise,
  type Situation,
} from "./publication.core.ts";

function blockAt(createdMs: number): DatedEntry {
  const digest = computeDigest(Buffer.from(`${createdMs}`));
  return { entry: { digest, prefixes: [], manifests: [], blobs: [] }, createdMs };
}

const [first, second] = [blockAt(10), blockAt(30)];
const id = blockListId("main");
const recordOf = (lists: Revised[]) => lists.map(({ publication }) => publication);
const summaryOf = (lists: Revised[]) =>
  lists.map(({ entries, publication }) => [
    publication.secret,
    publication.version,
    entries?.length,
  ]);

function after(before: Revised[], change: Partial<Situation>): Revised[] {
  const usual = { entries: [], holdMs: null, seen: [], nowMs: 100, freshSecret: "main" };
  return revise(recordOf(before), { ...usual, ...change });
}

test("the version rises with each change and only then, even if the clock goes back", () => {
  deepEqual(summaryOf(after([], {})), [["main", 0, 0]]);
  const one = after([], { entries: [first] });
  deepEqual(summaryOf(after(one, { entries: [first], nowMs: 200 })), [["main", 100, 1]]);
  deepEqual(summaryOf(after(one, { nowMs: 5 })), [["main", 101, 0]]);
});

test("a node is pending only for the blocks that came after its version", () => {
  const two = recordOf(after(after([], { entries: [first] }), { entries: [first, second] }));
  ok(confirms(two, first.entry)({ [id]: 100 }));
  ok(!confirms(two, second.entry)({ [id]: 100 }));
  ok(confirms(two, second.entry)({ [id]: 101 }));
  ok(!confirms(two, blockAt(50).entry)({ [id]: 101 }));
});

test("a store that has gone back overtakes the supernodes, and trusts no earlier confirmation", () => {
  const seen = [{ id, version: 500 }];
  const lists = after(after([], { entries: [first] }), { entries: [first], seen });
  deepEqual(summaryOf(lists), [["main", 501, 1]]);
  equal(confirms(recordOf(lists), first.entry)({ [id]: 500 }), false);
});

test("a hold adds blocks in a list of its own, and lifts none until it ends", () => {
  const original = after([], { entries: [first] });
  const held = after(original, { entries: [second], holdMs: 20, freshSecret: "held" });
  deepEqual(summaryOf(held), [
    ["main", 100, undefined],
    ["held", 100, 1],
  ]);
  deepEqual(summaryOf(after(held, { entries: [second] })), [
    ["held", 101, 0],
    ["main", 101, 1],
  ]);
});
