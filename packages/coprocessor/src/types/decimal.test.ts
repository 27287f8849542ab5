import assert from "node:assert/strict";
import { test } from "node:test";
import {
  addDecimals,
  compareDecimals,
  decimalKey,
  decimalToReal,
  divideDecimals,
  formatDecimal,
  multiplyDecimals,
  negateDecimal,
  parseDecimal,
  roundDecimal,
  signOfDecimal,
  unitsAt,
} from "./decimal.ts";
import {
  chunkDecimalLength,
  decimalLength,
  decodeDecimal,
  encodeDecimal,
  writeChunkDecimal,
} from "./decimal-codec.ts";
import type { Decimal } from "./value.ts";

function decimal(text: string): Decimal {
  return parseDecimal(text).value;
}

test("decimal: the binary form has groups of nine digits, inverted if negative", () => {
  assert.equal(encodeDecimal(decimal("1234567890.1234")).toString("hex"), "0e04810dfb38d204d2");
  assert.equal(encodeDecimal(decimal("-1234567890.1234")).toString("hex"), "0e047ef204c72dfb2d");
  assert.throws(() => encodeDecimal(decimal("100"), 3, 1), /out of range in '\(3, 1\)'/);
});

test("decimal: for every precision and scale, the binary form keeps values and their order", () => {
  for (let precision = 1; precision <= 65; precision += 1) {
    for (let scale = 0; scale <= Math.min(precision, 30); scale += 1) {
      const mixed = "1234567890".repeat(7).slice(0, precision);
      const values = [
        `-${"9".repeat(precision)}`,
        `-${mixed}`,
        "0",
        mixed,
        "9".repeat(precision),
      ].map((digits) => ({
        units: decimal(digits).units,
        scale,
      }));
      const encoded = values.map((value) => encodeDecimal(value, precision, scale));
      assert.deepEqual(
        encoded.map((bytes) => decodeDecimal(bytes, 0)),
        values,
      );
      assert.ok(encoded.every((bytes) => decimalLength(bytes, 0) === bytes.length));
      assert.deepEqual(encoded.toSorted(Buffer.compare), encoded);
    }
  }
});

test("decimal: a malformed binary form is an error", () => {
  for (const hex of ["", "0000", "010280", "0a0080", "0200ff", `ff00${"80".repeat(120)}`]) {
    assert.throws(() => decodeDecimal(Buffer.from(hex, "hex"), 0), /malformed decimal/, hex);
  }
});

test("decimal: the chunk form aligns its words at the point", () => {
  const buffer = Buffer.alloc(chunkDecimalLength, 0xff);
  writeChunkDecimal({ ...decimal("-1234567890.12"), resultScale: 1 }, buffer, 0);
  assert.deepEqual([...buffer.subarray(0, 4)], [10, 2, 1, 1]);
  const words = Array.from({ length: 9 }, (_, word) => buffer.readInt32LE(4 + 4 * word));
  assert.deepEqual(words, [1, 234_567_890, 120_000_000, 0, 0, 0, 0, 0, 0]);
});

test("decimal: rounding is half away from zero, at any position", () => {
  for (const [text, scale, rounded] of [
    ["2.5", 0, "3"],
    ["-2.5", 0, "-3"],
    ["-0.04", 1, "0.0"],
    ["99.995", 2, "100.00"],
    ["1.5", 3, "1.500"],
    ["150", -2, "200"],
    ["9007199254740991.5", 0, "9007199254740992"],
  ] as const) {
    assert.equal(formatDecimal(roundDecimal(decimal(text), scale)), rounded);
  }
});

test("decimal: keys are identical exactly if the numbers are equal", () => {
  const values = ["0", "0.00", "1", "10", "10.0", "100", "0.1", "0.10", "-0.1"].map(decimal);
  for (const a of values) {
    for (const b of values)
      assert.equal(decimalKey(a) === decimalKey(b), compareDecimals(a, b) === 0);
  }
});

test("decimal: a result with over 30 digits after the point is encoded as TiDB shows it", () => {
  const sent = (value: Decimal): string => formatDecimal(decodeDecimal(encodeDecimal(value), 0));
  const tiny = parseDecimal(`-0.${"0".repeat(29)}1`).value;
  assert.equal(sent(multiplyDecimals(tiny, { units: -5, scale: 1 })), `0.${"0".repeat(29)}1`);
  assert.equal(
    sent(divideDecimals({ units: 240_000, scale: 0 }, tiny, 9)),
    `-24${"0".repeat(34)}.${"0".repeat(30)}`,
  );
  assert.equal(
    sent({ units: 5n * 10n ** 35n - 1n, scale: 36, resultScale: 0 }),
    `0.4${"9".repeat(29)}`,
  );
});

test("decimal: the digits that a product does not print still count, as recorded from TiDB", () => {
  const zeros = "0".repeat(29);
  const tiny = decimal(`-0.${zeros}1`);
  const times = (factor: string): Decimal => multiplyDecimals(tiny, decimal(factor));
  assert.equal(formatDecimal(times("0.01")), `-0.${zeros}00`);
  assert.equal(compareDecimals(times("0.01"), decimal("0")), -1);
  assert.equal(formatDecimal(multiplyDecimals(times("0.01"), decimal("100"))), `-0.${zeros}10`);
  assert.equal(formatDecimal(addDecimals(times("0.05"), times("0.05"))), `-0.${zeros}01`);
  const square = multiplyDecimals(tiny, tiny);
  assert.equal(signOfDecimal(square), 1);
  assert.equal(compareDecimals(square, decimal("0")), 0);
  assert.equal(compareDecimals(negateDecimal(square), decimal("0")), -1);
});

test("decimal: the factors of a product that is too long lose their last words, as in TiDB", () => {
  const nines = decimal(`${"9".repeat(35)}.${"9".repeat(30)}`);
  const product = multiplyDecimals(nines, decimal(`1${"0".repeat(35)}`), [false, true]);
  assert.equal(formatDecimal(roundDecimal(product, 0)), `${"9".repeat(53)}${"0".repeat(17)}`);
});

test("decimal: a short quotient is rounded as a double, as in TiDB", () => {
  const quotient = (a: string, b: string): Decimal => divideDecimals(decimal(a), decimal(b), 4);
  const tiny = quotient("-100", "2147483647");
  assert.equal(decimalToReal(tiny), -0);
  assert.equal(decimalToReal(addDecimals(tiny, quotient("0", "3"))), -0);
  assert.equal(decimalToReal(multiplyDecimals(tiny, decimal("1"))), 0);
  assert.equal(decimalToReal(quotient("2", "3")), 0.6667);
  assert.equal(decimalToReal(quotient("20037", "20000")), 1.0018);
});

test("decimal: a huge scale is an error", () => {
  assert.throws(() => unitsAt(decimal("1"), 2 ** 31 - 1), { code: 1105 });
});
