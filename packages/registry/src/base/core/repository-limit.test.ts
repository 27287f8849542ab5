import assert from "node:assert/strict";
import test from "node:test";
import { coversLimit, filterOf, parseRepositoryLimit } from "./repository-limit.ts";

test("a limit covers its names, itself and narrower patterns", () => {
  const held = filterOf(["web/**", "api-*", "*/db"]);
  for (const pattern of ["web/ui", "web/*", "web/a/**", "api-v?", "{api-a,x/db}", "*/db"]) {
    assert.ok(coversLimit(held, [pattern]), pattern);
  }
  assert.ok(!coversLimit(held, ["web/ui", "web"]));
  assert.ok(!coversLimit(filterOf(["**"]), undefined));
});

test("a covered pattern matches no name outside the limit", () => {
  const words = (parts: readonly string[]) => {
    const longer = (starts: readonly string[]) =>
      starts.flatMap((start) => parts.map((end) => start + end));
    return [...parts, ...longer(parts), ...longer(longer(parts))];
  };
  const filters = words(["a", "/", "*", "**", "?"]).map((pattern) => filterOf([pattern]));
  const names = words(["a", "b", "a/b"]);
  for (const held of filters) {
    const outside = names.filter((name) => !held.hasPath(name));
    for (const wanted of filters.filter(({ patterns }) => coversLimit(held, patterns))) {
      assert.deepEqual(
        outside.filter(wanted.hasPath),
        [],
        `${wanted.patterns} in ${held.patterns}`,
      );
    }
  }
});

test("a pattern that cannot do what was meant is refused", () => {
  for (const pattern of ["", "team/app", "App", "a,b", "app:v1", "regex:a+", "web-.*", "{a"]) {
    assert.ok(!parseRepositoryLimit([pattern], "team").ok, pattern);
  }
  assert.ok(!parseRepositoryLimit([..."abcde"].map((letter) => letter.repeat(201))).ok);
  assert.ok(!parseRepositoryLimit(["{a,b}".repeat(6), "c"]).ok);
  assert.deepEqual(parseRepositoryLimit(["a", "a", "b/**"]), { ok: true, value: ["a", "b/**"] });
});
