import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import { test } from "node:test";
import { collationOf, compareBytes } from "./collation.ts";
import { encodeUtf8 } from "./utf8.ts";

/** TiDB 8.4's MD5(WEIGHT_STRING(…)) of the text in the test below. */
const digests = new Map([
  [45, "306302ea1e2f5d63d214a45f79e78ff6"],
  [224, "026651df98c6290769ad50012e2cd890"],
  [255, "656b5466779b31f25d801bb6de12e619"],
  [87, "f419afd3fc42a3cb593497131452e56b"],
  [28, "eae3983f895832fc913eeb53b16c9770"],
]);

test("sort keys are those of TiDB", () => {
  let text = "";
  for (let codePoint = 0; codePoint < 0x110000; codePoint += codePoint < 0x10000 ? 1 : 101) {
    if (codePoint < 0xd800 || codePoint > 0xdfff) text += String.fromCodePoint(codePoint);
  }
  const bytes = encodeUtf8(text);
  for (const [id, digest] of digests) {
    const { name, sortKey } = collationOf(-id);
    assert.equal(createHash("md5").update(sortKey(bytes), "latin1").digest("hex"), digest, name);
  }
});

test("strings compare as their sort keys do", () => {
  const texts = [
    "",
    " ",
    "a",
    "A ",
    "a\t",
    "a\0b",
    "ab",
    "ss",
    "ß",
    "st",
    "ﬃ",
    "ffi",
    "啊",
    "😀",
    "😁",
  ];
  const samples = [...texts.map(encodeUtf8), "\xff", "a\xe4\xb8"];
  for (const id of [...digests.keys(), 46, 63, 309]) {
    const { name, compare, sortKey } = collationOf(-id);
    for (const left of samples) {
      for (const right of samples) {
        assert.equal(
          compare(left, right),
          compareBytes(sortKey(left), sortKey(right)),
          `${name}: ${left}, ${right}`,
        );
      }
    }
  }
});

test("an old collation compares bytes, and an unknown new one is an error that names it", () => {
  assert.equal(collationOf(45).compare("a", "A"), 1);
  assert.equal(collationOf(46).compare("a", "a "), -1);
  assert.throws(() => collationOf(-2048), /Unsupported collation with id 2048/);
});
