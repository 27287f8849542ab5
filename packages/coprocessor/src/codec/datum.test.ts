import assert from "node:assert/strict";
import test from "node:test";
import { toInt } from "../types/value.ts";
import { DatumReader, DatumWriter } from "./datum.ts";

function written(write: (writer: DatumWriter) => void): Buffer {
  const writer = new DatumWriter();
  write(writer);
  return writer.take();
}

const aroundPowers = Array.from({ length: 65 }, (_, bits) => 2n ** BigInt(bits)).flatMap((power) =>
  [-1n, 0n, 1n].flatMap((step) => [power + step, -power + step]),
);

test("integers around every power of two survive both encodings", () => {
  for (const exact of aroundPowers) {
    const value = toInt(exact);
    const signed = BigInt.asIntN(64, exact) === exact ? (["int", "varint"] as const) : [];
    const unsigned = BigInt.asUintN(64, exact) === exact ? (["uint", "uvarint"] as const) : [];
    for (const form of [...signed, ...unsigned]) {
      assert.equal(new DatumReader(written((writer) => writer[form](value)))[form](), value, form);
    }
    const littleEndian = written((writer) => writer.littleEndian(value));
    assert.equal(littleEndian.readBigUInt64LE(), BigInt.asUintN(64, exact));
  }
});

test("comparable doubles and strings sort as their values do, and read back", () => {
  const doubles = [-1e308, -1.5, -5e-324, -0, 0, 5e-324, 1.5, 1e308];
  const strings = ["", "\0", "a", "abcdefgh", "abcdefgh\0", "abcdefghi".repeat(40), "\xff"];
  const doubleKeys = doubles.map((value) => written((writer) => writer.float(value)));
  const stringKeys = strings.map((value) => written((writer) => writer.bytes(value)));
  assert.deepEqual(doubleKeys.toSorted(Buffer.compare), doubleKeys);
  assert.deepEqual(stringKeys.toSorted(Buffer.compare), stringKeys);
  assert.deepEqual(
    doubleKeys.map((key) => new DatumReader(key).float()),
    doubles,
  );
  assert.deepEqual(
    stringKeys.map((key) => new DatumReader(key).bytes()),
    strings,
  );
});

test("a varint of more than 64 bits and a negative length are refused", () => {
  assert.throws(() => new DatumReader(Buffer.alloc(11, 0xff)).uvarint(), /more than 64 bits/);
  assert.throws(() => new DatumReader(Buffer.of(1, 0)).compactBytes(), /ends too early/);
});
