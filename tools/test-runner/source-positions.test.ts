import { equal, match } from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { withSourcePositions } from "./source-positions.ts";

test("the runner shows the source's path and line numbers", () => {
  // The compiler removes this declaration, which shifts the lines below it.
  interface Traced {
    readonly stack?: string;
  }
  const error: Traced = new Error("traced");
  const [, path = "", line] = /\((.*):(\d+):/.exec(withSourcePositions(error.stack ?? "")) ?? [];
  match(path, /\/tools\/test-runner\/source-positions\.test\.ts$/);
  const lines = readFileSync(path, "utf8").split("\n");
  equal(lines[Number(line) - 1]?.trim(), 'const error: Traced = new Error("traced");');
});
