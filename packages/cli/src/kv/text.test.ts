// A printed key parses back to the same bytes.

import assert from "node:assert/strict";
import { isUtf8 } from "node:buffer";
import { test } from "node:test";
import { printable } from "../output.ts";
import { parseBytes, showBytes } from "./text.ts";

test("keys are shown as text that stands for the same bytes", () => {
  const shown = {
    hello: "68656c6c6f",
    小舟: "e5b08fe8889f",
    "a\\x00\\xff\\x0ab": "6100ff0a62",
    "\\\\x41": "5c783431",
    "\\xe5\\xb0": "e5b0",
    "": "",
  };
  for (const [text, hex] of Object.entries(shown)) {
    const bytes = Buffer.from(hex, "hex");
    assert.equal(showBytes(bytes, {}), text);
    assert.equal(parseBytes(text, {}).toString("hex"), hex);
    assert.equal(showBytes(parseBytes(hex, { hex: true }), { hex: true }), hex);
  }
});

/** The slow and obvious form of `showBytes`. */
function shownByLetter(bytes: Buffer): string {
  if (bytes.length === 0) return "";
  const part = [1, 2, 3, 4].map((length) => bytes.subarray(0, length)).find(isUtf8);
  const letter = part?.toString() ?? "";
  if (part === undefined || printable(letter) !== letter)
    return `\\x${bytes.toString("hex", 0, 1)}${shownByLetter(bytes.subarray(1))}`;
  return letter.replace("\\", "\\\\") + shownByLetter(bytes.subarray(part.length));
}

test("exactly the printable characters are shown as themselves", () => {
  const edges = [...Buffer.from("005c787f808f909fa0a8aebfc0c2e2", "hex")];
  for (let first = 0; first < 256; first++) {
    for (const second of edges) {
      for (const third of first < 0xe0 ? [0x9c] : edges) {
        const bytes = Buffer.from([first, second, third, 0x80, first, second]);
        const text = showBytes(bytes, {});
        assert.equal(text, shownByLetter(bytes));
        assert.deepEqual(parseBytes(text, {}), bytes);
      }
    }
  }
});

test("a backslash is literal unless it begins an escape, which must be complete", () => {
  assert.equal(parseBytes("\\n\\X41\\\\x\\", {}).toString(), "\\nA\\x\\");
  for (const text of ["\\x", "a\\x4", "\\\\\\xg0"])
    assert.throws(() => parseBytes(text, {}), /must be followed by two/);
});

test("an invalid hexadecimal key is rejected", () => {
  assert.throws(() => parseBytes("abc", { hex: true }), /two digits for each byte/);
});
