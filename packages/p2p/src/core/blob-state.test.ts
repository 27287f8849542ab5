import { deepEqual, equal, throws } from "node:assert/strict";
import { test } from "node:test";
import { type BlobEvent, type BlobState, initialState, step } from "./blob-state.ts";

const ticket = new Uint8Array(1);
const events = {
  all: { type: "all-wanted" },
  digest: { type: "digest-needed", nowMs: 1 },
  delayed: { type: "list-delayed", nowMs: 1 },
  list: { type: "list", list: { hashes: ticket, registry: "" } },
  segments: { type: "segments-offered" },
  failed: { type: "segments-ended", hasFailed: true },
  ticket: { type: "ticket", ticket, renewAtMs: 1, hasSupernode: true },
  needed: { type: "ticket-needed" },
  alone: { type: "range-without-ticket" },
  lost: { type: "supernode-lost" },
  returned: { type: "supernode-returned" },
  verified: { type: "verified" },
  damaged: { type: "damaged", isOnDemand: false },
  a: { type: "admitted", registry: "a", ticket: "none" },
  b: { type: "admitted", registry: "b", ticket: "proven" },
  c: { type: "admitted", registry: "c", ticket: "unproven" },
} satisfies Record<string, BlobEvent>;
const start = initialState(true, {}, 0);

test("each history ends in its phase, with the actions of its last event", () => {
  const rows: [(keyof typeof events)[], string, string][] = [
    [["all"], "downloading", "want-all"],
    [["digest"], "downloading", "want-all"],
    [["delayed"], "ranges", "wake-readers"],
    [["delayed", "delayed"], "ranges", ""],
    [["list", "list"], "ranges", ""],
    [["segments"], "ranges", ""],
    [["all", "segments"], "segments", "copy-segments"],
    [["all", "segments", "segments"], "segments", ""],
    [["all", "segments", "failed"], "segments", "stop-segments allow-source"],
    [["all", "segments", "failed", "segments"], "segments", "allow-source"],
    [["all", "segments", "ticket"], "downloading", "stop-segments show-ticket save-notes"],
    [["ticket", "ticket"], "ranges", "save-notes"],
    [["ticket", "needed", "ticket"], "ranges", "show-ticket save-notes"],
    [["alone", "ticket"], "ranges", "show-ticket save-notes limit-source"],
    [["lost", "returned"], "ranges", "limit-source"],
    [["verified", "lost"], "complete", ""],
    [["verified", "damaged", "segments"], "downloading", "allow-source"],
  ];
  for (const [history, ...expected] of rows) {
    let last = step(start, { type: "opened" });
    for (const name of history) last = step(last.blob, events[name]);
    deepEqual([last.blob.phase.type, last.actions.join(" ")], expected, history.join());
  }
});

test("no order of events breaks an invariant or changes an earlier state", () => {
  const keyOf = (blob: BlobState): string =>
    JSON.stringify(blob, (_, value) => (value instanceof Set ? [...value].sort() : value));
  const reached = new Map([[keyOf(start), start]]);
  for (const [key, blob] of reached) {
    for (const event of Object.values(events)) {
      const next = step(blob, event).blob;
      if (next !== blob) reached.set(keyOf(next), next);
    }
    equal(keyOf(blob), key);
  }
  equal(new Set([...reached.values()].map(({ phase }) => phase.type)).size, 4);
});

test("closing a blob that has no reader is a bug", () => {
  throws(() => step(start, { type: "closed", nowMs: 0 }), /once for each reader/);
});
