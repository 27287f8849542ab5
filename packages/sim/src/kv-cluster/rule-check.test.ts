// The check must reject each way in which a region can miss its rules.

import assert from "node:assert/strict";
import { test } from "node:test";
import { fitsRules, isSatisfiable, type Replica, type SimpleRule } from "./rule-check.ts";

const rules: readonly SimpleRule[] = [
  { role: "voter", count: 2, sites: ["a", "b"] },
  { role: "leader", count: 1, sites: ["a"] },
  { role: "learner", count: 1, sites: ["c"] },
];

function fits(text: string, checksLeader = true): boolean {
  const replicas = text.split(" ").map((word, store) => {
    const [site = "", role] = word.split(":");
    return { store, site, role: role as Replica["role"] };
  });
  return fitsRules(rules, replicas, { checksLeader });
}

test("a region fits only with exactly the replicas of its rules", () => {
  assert.ok(fits("a:leader a:follower b:follower c:learner"));
  assert.ok(!fits("a:leader a:follower b:follower"));
  assert.ok(!fits("a:leader a:follower b:follower b:follower c:learner"));
  assert.ok(!fits("a:leader a:follower b:follower c:follower"));
  assert.ok(!fits("a:leader a:follower c:follower c:learner"));
});

test("the leader must be at its site, unless leaders are not checked", () => {
  assert.ok(!fits("a:follower a:follower b:leader c:learner"));
  assert.ok(fits("a:follower a:follower b:leader c:learner", false));
});

test("each replica needs a store of its own", () => {
  assert.ok(isSatisfiable(rules, ["a", "b", "b", "c"]));
  assert.ok(!isSatisfiable(rules, ["a", "b", "c", "c"]));
});
