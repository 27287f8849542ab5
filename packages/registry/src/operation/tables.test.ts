import assert from "node:assert/strict";
import { readdirSync, readFileSync } from "node:fs";
import test from "node:test";
import { bytes, featurePrefix } from "../base/meta/keys.ts";
import { findUndeclared } from "../base/meta/testing/undeclared.ts";
import { contentTables } from "../content/tables.ts";
import { projectTables } from "../projects/tables.ts";
import { tables } from "./tables.ts";

test("every table of the source is in a table-files.ts", async () => {
  const source = new URL("../../src/", import.meta.url);
  let declared = 0;
  for (const file of readdirSync(source, { recursive: true, encoding: "utf8" })) {
    if (!file.endsWith(".ts") || /\.test\.ts$|testing\//.test(file)) continue;
    const text = readFileSync(new URL(file, source), "utf8");
    for (const [, exported, name] of text.matchAll(
      /^(export )?const (\w+)(?::[^=]*)? =\s+(?:table|setting)[(<]/gm,
    )) {
      const found = exported && (await import(`../${file.replace(/ts$/, "js")}`))[name as string];
      assert.ok(tables.includes(found), `${name} in ${file} is not exported or not listed`);
      declared += 1;
    }
  }
  assert.equal(declared, new Set(tables).size);
});

test("the area that deletes an owner sees every table that goes with it", () => {
  for (const table of tables) {
    const { deletedWith = {} } = table.spec;
    const owners = deletedWith === "manifest" ? [deletedWith] : Object.keys(deletedWith);
    for (const owner of owners) {
      const seen = owner === "manifest" ? contentTables : projectTables;
      assert.ok(seen.includes(table), `${table.spec.name} would outlive its ${owner}`);
    }
  }
});

test("no two tables have the same prefix", () => {
  const prefixes = tables.map(({ prefix, spec }) => JSON.stringify([prefix, spec.part]));
  assert.deepEqual(
    prefixes.filter((prefix, at) => prefixes.indexOf(prefix) !== at),
    [],
  );
});

test("a key whose prefix has no table is found", () => {
  const keys = [featurePrefix("sbom", 99), "Sv"].map((prefix) => ({
    key: bytes(prefix),
    value: Buffer.of(),
  }));
  assert.deepEqual(findUndeclared(keys), ['"SV\\u000bc"']);
});
