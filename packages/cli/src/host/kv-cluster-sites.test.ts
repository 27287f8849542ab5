// The sites and replica counts of `sampan kv cluster up`.

import assert from "node:assert/strict";
import { test } from "node:test";
import { expectStorePerSite, trialSites, votersToAwait } from "./kv-cluster-sites.ts";

test("kv cluster up: every site needs a store", () => {
  assert.throws(() => expectStorePerSite(trialSites("a,b,c"), 2), /pass --nodes 3 or more/);
  expectStorePerSite(trialSites("a,b,c"), 3);
  expectStorePerSite(trialSites(undefined), 1);
});

test("kv cluster up: it does not wait for more voters than a rule asks for", () => {
  const five = { role: "voter", count: 5 } as const;
  assert.equal(votersToAwait(5, [five, { role: "voter", count: 3 }]), 3);
  assert.equal(votersToAwait(5, [five, { role: "learner", count: 1 }]), 5);
  assert.equal(votersToAwait(4, [five]), 4);
});
