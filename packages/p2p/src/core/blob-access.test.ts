import { deepEqual, equal } from "node:assert/strict";
import { test } from "node:test";
import { admission, type Claim, mayServe, type Read, type Verdict } from "./blob-access.ts";
import { type BlobEvent, type BlobState, initialState, step } from "./blob-state.ts";

const hashes = new Uint8Array(32);
const own: BlobEvent = { type: "admitted", registry: "own", ticket: "none" };
const ownProven: BlobEvent = { ...own, ticket: "proven" };
const other: BlobEvent = { type: "admitted", registry: "other", ticket: "proven" };
const verified: BlobEvent = { type: "verified" };
const list = (registry: string, given = hashes): BlobEvent => ({
  type: "list",
  list: { hashes: given, registry },
});

function after(events: readonly BlobEvent[]): BlobState {
  return events.reduce((blob, event) => step(blob, event).blob, initialState(true, {}, 0));
}

test("stored bytes go only to an accepted registry's clients, and to a range only if verified", () => {
  const [yes, no, wait] = [{ type: "yes" }, { type: "no" }, { type: "wait" }] as const;
  const listed = { type: "verify-first", hashes, needsSignature: false } as const;
  const signed = { ...listed, needsSignature: true };
  const empty = list("", new Uint8Array());
  const whole = { isClosedRange: false };
  const rows: [string, BlobEvent[], Partial<Read>, Verdict][] = [
    ["a whole pull", [own], whole, yes],
    ["another registry's blob", [other, verified], whole, no],
    ["a registry that a proven one has replaced", [own, list("own"), other], {}, no],
    ["a second registry of a complete blob", [own, verified, other], {}, yes],
    ["no list", [own], { hasProvenTicket: true }, wait],
    ["the registry's list", [own, list("own")], {}, listed],
    ["a verified list", [own, list("")], {}, listed],
    ["another registry's list", [own, list("other")], {}, wait],
    ["pieces of two registries", [other, ownProven, list("own")], {}, signed],
    ["an empty list, unproven", [own, empty], {}, wait],
    ["an empty list, proven", [own, empty], { hasProvenTicket: true }, { ...signed, hashes: null }],
    ["a damaged blob", [own, verified, { type: "damaged", isOnDemand: false }], {}, wait],
  ];
  for (const [name, events, given, expected] of rows) {
    const read = { registry: "own", isClosedRange: true, hasProvenTicket: false, ...given };
    deepEqual(mayServe(after(events), read), expected, name);
  }
});

test("a registry proves that it has a blob unless it is the first", () => {
  const rows: [string, BlobEvent[], Partial<Claim>, string][] = [
    ["the first", [], { hasStoredPieces: false }, "accept"],
    ["the same again", [own], {}, "accept"],
    ["a second source", [other], { hasStoredPieces: false }, "refuse"],
    ["a proven ticket", [other], { ticket: "proven" }, "accept"],
    ["an interrupted copy", [], {}, "compare"],
    ["a complete blob", [other, verified], {}, "compare"],
    ["the same parts", [verified], { comparison: "same" }, "accept"],
    ["different parts", [verified], { comparison: "different" }, "refuse"],
    ["another source during the comparison", [other], { comparison: "same" }, "refuse"],
    ["a second try", [verified, { type: "proof-failed" }], {}, "refuse"],
  ];
  for (const [name, events, given, expected] of rows) {
    const claim: Claim = { registry: "own", ticket: "unproven", hasStoredPieces: true, ...given };
    equal(admission(after(events), claim), expected, name);
  }
});
