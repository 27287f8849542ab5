import assert from "node:assert/strict";
import { test } from "node:test";
import { err, ok } from "@sampan/env";
import { diskReserve } from "./disk-reserve.ts";

test("a reserve is a percentage or a size", () => {
  const cases = [
    ["20%", ok({ share: 0.2, bytes: Infinity })],
    ["12.5 %", ok({ share: 0.125, bytes: Infinity })],
    ["1GiB", ok({ share: 1, bytes: 1024 ** 3 })],
    ["0B", ok({ share: 1, bytes: 0 })],
    ["20", err("has no unit")],
    ["91%", err("is above 90%")],
    ["-5%", err("is not a percentage")],
  ] as const;
  for (const [text, expected] of cases) assert.deepEqual(diskReserve.parse(text), expected, text);
});
