import assert from "node:assert/strict";
import { readdirSync, readFileSync } from "node:fs";
import test from "node:test";
import { bytes, featurePrefix } from "../meta/keys.ts";
import { findUndeclared } from "../meta/testing/undeclared.ts";
import { tables } from "./tables.ts";

test("table-files.ts lists every table of the source", () => {
  const source = new URL("../../src/", import.meta.url);
  const read = (file: string) => readFileSync(new URL(file, source), "utf8");
  const list = read("content/table-files.ts");
  let declared = 0;
  for (const file of readdirSync(source, { recursive: true, encoding: "utf8" })) {
    if (!file.endsWith(".ts") || /\.test\.ts$|testing\/|^meta\/table\.ts$/.test(file)) continue;
    const text = read(file);
    if (!/import {[^}]*\b(table|setting)\b[^}]*} from "[^"]*\/table\.ts"/.test(text)) continue;
    const count = text.match(/^export const \w+(:[^=]*)? =\s+(table|setting)[(<]/gm)?.length ?? 0;
    declared += count;
    assert.ok(count > 0 && list.includes(file.replace(/^content\//, "")), `${file} is not listed`);
  }
  assert.ok(tables.length >= declared, "a table is not exported");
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
