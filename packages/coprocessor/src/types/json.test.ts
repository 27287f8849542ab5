import assert from "node:assert/strict";
import { test } from "node:test";
import { SqlError } from "../context.ts";
import {
  compareJson,
  decodeJson,
  jsonArray,
  jsonDouble,
  jsonHashKey,
  jsonNull,
  jsonOpaque,
} from "./json.ts";
import { formatJson, parseJson } from "./json-text.ts";
import type { Json } from "./value.ts";

function encodeJson(json: Json): Buffer {
  return Buffer.concat([Buffer.of(json.typeCode), json.bytes]);
}

test("a document has TiDB's binary layout", () => {
  const object = "01000000 23000000 13000000 0100 03 14000000 61";
  const array = "01000000 0f000000 0c 0d000000 0162";
  assert.equal(
    encodeJson(parseJson('{"a": ["b"]}')).toString("hex"),
    `01${object}${array}`.replaceAll(" ", ""),
  );
});

test("values are ordered by type and then by content", () => {
  const texts = [
    "null",
    "-1",
    "0.5",
    "9223372036854775807",
    "9223372036854775808",
    '""',
    '"a"',
    '{"b": 1}',
    '{"a": 1, "b": 1}',
    "[]",
    "[1]",
    "[1, 0]",
    "[2]",
    "false",
    "true",
  ];
  const ordered = [...texts.map(parseJson), jsonOpaque(15, "a")];
  for (const [row, left] of ordered.entries()) {
    for (const [column, right] of ordered.entries()) {
      assert.equal(compareJson(left, right), Math.sign(row - column), `${row}, ${column}`);
    }
  }
});

test("an integer and a double have one hash key only if they are the same number", () => {
  const keyOf = (text: string): string => jsonHashKey(parseJson(text));
  assert.equal(keyOf('{"a": [3]}'), keyOf('{"a": [3.0]}'));
  assert.notEqual(keyOf("9007199254740993"), keyOf("9007199254740993.0"));
  assert.notEqual(keyOf("[[1], 2]"), keyOf("[[1, 2]]"));
});

test("a damaged document is read or gives a SQL error, whichever byte is changed", () => {
  const intact = encodeJson(parseJson('{"a": [1, "x", null, {"b": 2.5}], "c": true}'));
  let errors = 0;
  for (const offset of intact.keys()) {
    for (const byte of [0, 1, 3, 0x0d, 0x0f, 0x11, 0x80, 0xff]) {
      const damaged = Buffer.from(intact);
      damaged[offset] = byte;
      try {
        const json = decodeJson(damaged, 0);
        formatJson(json);
        jsonHashKey(json);
        compareJson(json, json);
      } catch (error) {
        assert.ok(error instanceof SqlError, `byte ${offset} set to ${byte}: ${error}`);
        errors++;
      }
    }
  }
  assert.ok(errors > 0);
});

test("a document that is too deep, or whose elements overlap, is an error", () => {
  let deep = jsonNull;
  for (let level = 0; level < 2000; level++) deep = jsonArray([deep]);
  assert.throws(() => formatJson(deep), { code: 3157 });

  const shared = jsonArray([parseJson(`"${"x".repeat(100)}"`), jsonDouble(0)]);
  shared.bytes.copy(shared.bytes, 13, 8, 13);
  assert.throws(() => formatJson(shared), { code: 3142 });
});
