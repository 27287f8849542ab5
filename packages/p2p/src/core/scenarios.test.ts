// Runs the scripts in testdata/. `npm test -- --rewrite` updates their expected output.

import assert from "node:assert/strict";
import { readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { replay } from "./testing/mesh-script.ts";

const folder = join(import.meta.dirname, "../../src/core/testdata");

for (const file of readdirSync(folder).filter((name) => name.endsWith(".txt"))) {
  test(`the mesh answers as in ${file}`, () => {
    const path = join(folder, file);
    const script = readFileSync(path, "utf8");
    const now = replay(script);
    if (process.env["SAMPAN_REWRITE"] === "1") writeFileSync(path, now);
    else assert.equal(now, script);
  });
}
