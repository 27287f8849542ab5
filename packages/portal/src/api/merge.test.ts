import { deepEqual, equal } from "node:assert/strict";
import { test } from "node:test";
import { differencesOf } from "./differences.ts";
import { merge, mergeRules } from "./merge.ts";

const merged = (shown: object, after: object, current: object): object =>
  merge({ before: shown, after, shown, current });

const grant = (namespace: string, ...actions: string[]) => ({
  namespace,
  access: actions.map((action) => ({ resource: "repository", action })),
});

test("only the fields that the user has changed replace the current ones", () => {
  const shown = { name: "a", enabled: true, metadata: { a: "1", b: "1" }, speed: 1 };
  const after = { name: "b", enabled: true, metadata: { a: "2", b: "1" }, speed: 2 };
  const current = { name: "a", enabled: false, metadata: { a: "1", b: "3" }, speed: 3 };
  deepEqual(merged(shown, after, current), {
    ...after,
    enabled: false,
    metadata: { a: "2", b: "3" },
  });
});

test("access that another user has revoked does not come back", () => {
  const shown = {
    permissions: [grant("a", "pull", "push"), grant("b", "pull"), grant("c", "push")],
  };
  const after = {
    permissions: [
      grant("a", "pull", "push", "list"),
      grant("b", "pull"),
      grant("c", "push", "list"),
    ],
  };
  const current = { permissions: [grant("a", "pull"), grant("d", "pull")] };
  deepEqual(merged(shown, after, current), {
    permissions: [grant("a", "pull", "list"), grant("c", "list"), grant("d", "pull")],
  });
  const role = merged(
    { permissions: ["a", "b"] },
    { permissions: ["a", "b", "c"] },
    { permissions: ["a"] },
  );
  deepEqual(role, { permissions: ["a", "c"] });
});

test("two narrower limits do not add up to no limit", () => {
  const limit = (...repositories: string[]) => ({ repositories });
  deepEqual(merged(limit("a", "b"), limit("a"), limit("b")), limit("a"));
});

test("an edited target keeps the address that another user has given it", () => {
  const target = (address: string, type: string) => ({ targets: [{ address, type }] });
  deepEqual(
    merged(target("a", "http"), target("a", "slack"), target("b", "http")),
    target("b", "slack"),
  );
});

test("a rule is found after it has moved or changed, but not after its removal", () => {
  const [a, b] = [
    { id: 1, keep: 5, tags: "a" },
    { id: 2, keep: 5, tags: "b" },
  ];
  const change = { shown: [a, b], before: b, after: { ...b, tags: "c" } };
  deepEqual(mergeRules(change, [{ ...b, id: 1 }]), [{ id: 1, keep: 5, tags: "c" }]);
  deepEqual(mergeRules(change, [a, { ...b, keep: 1 }]), [a, { id: 2, keep: 1, tags: "c" }]);
  equal(mergeRules(change, [a]), null);
  equal(mergeRules({ ...change, after: null }, [{ ...a, tags: "d" }, a]), null);
});

test("differences leave out status, and name the changed value", () => {
  const before = {
    update_time: "1",
    targets: [{ address: "a", backlog: 0 }],
    claims: { status: "a" },
  };
  const after = {
    update_time: "2",
    targets: [{ address: "b", backlog: 9 }],
    claims: { status: "b" },
  };
  deepEqual(differencesOf(before, after), [
    { path: ["claims", "status"], before: "a", after: "b" },
    { path: ["targets", "address"], before: "a", after: "b" },
  ]);
});
