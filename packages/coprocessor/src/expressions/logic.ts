// Three-valued logic, truth tests, and the operators on 64 bits.

import { signOfDecimal } from "../types/decimal.ts";
import { wrapInt } from "../types/int.ts";
import { compareJson, jsonInt } from "../types/json.ts";
import { type Int, toInt, type Values } from "../types/value.ts";
import { binary, isUnsigned, unary } from "./build.ts";
import { type FunctionTable, returning, type SqlFunction } from "./call.ts";

/** AND is decided by a false operand, and OR by a true one. The second is then not evaluated. */
function connective(decisive: boolean): SqlFunction {
  const decided = Number(decisive);
  return returning("int", (call) => {
    const left = call.arg(0).as("int");
    const right = call.arg(1).as("int");
    return (row) => {
      const a = left(row);
      if (a !== null && (a !== 0) === decisive) return decided;
      const b = right(row);
      if (b !== null && (b !== 0) === decisive) return decided;
      return a === null || b === null ? null : 1 - decided;
    };
  });
}

type Testable = "int" | "real" | "decimal" | "json" | "vector";

const jsonZero = jsonInt(0, false);

const zeroTests: { readonly [Type in Testable]: (value: Values[Type]) => boolean } = {
  int: (value) => value === 0,
  real: (value) => value === 0,
  decimal: (value) => signOfDecimal(value) === 0,
  json: (value) => compareJson(value, jsonZero) === 0,
  vector: (value) => value.length === 0,
};

function truthTest<Type extends Testable>(
  type: Type,
  ifZero: 0 | 1,
  ifNull: 0 | null,
): SqlFunction {
  const isZero = zeroTests[type];
  return returning("int", (call) => {
    const operand = call.arg(0).as(type);
    return (row) => {
      const value = operand(row);
      if (value === null) return ifNull;
      return isZero(value) ? ifZero : 1 - ifZero;
    };
  });
}

function truthTests(type: Testable, name: string): FunctionTable {
  return {
    [`${name}IsTrue`]: truthTest(type, 0, 0),
    [`${name}IsFalse`]: truthTest(type, 1, 0),
    [`${name}IsTrueWithNull`]: truthTest(type, 0, null),
    [`${name}IsFalseWithNull`]: truthTest(type, 1, null),
  };
}

function bitsOf(value: Int): bigint {
  return BigInt.asUintN(64, BigInt(value));
}

function isSmall(value: Int): value is number {
  return typeof value === "number" && value >= 0 && value < 2 ** 31;
}

/** `small` gives the same result as `large` for operands below 2 ** 31, without a bigint. */
function bitwise(
  large: (a: bigint, b: bigint) => bigint,
  small?: (a: number, b: number) => number,
): SqlFunction {
  return binary("int", "int", (call) => {
    const unsigned = isUnsigned(call);
    return (a, b) => {
      if (small !== undefined && isSmall(a) && isSmall(b)) return small(a, b);
      return wrapInt(toInt(large(bitsOf(a), bitsOf(b))), unsigned);
    };
  });
}

export const logicFunctions: FunctionTable = {
  LogicalAnd: connective(false),
  LogicalOr: connective(true),
  LogicalXor: binary("int", "int", () => (a, b) => Number((a === 0) !== (b === 0))),
  UnaryNotInt: truthTest("int", 1, null),
  UnaryNotReal: truthTest("real", 1, null),
  UnaryNotDecimal: truthTest("decimal", 1, null),
  UnaryNotJSON: truthTest("json", 1, null),
  ...truthTests("int", "Int"),
  ...truthTests("real", "Real"),
  ...truthTests("decimal", "Decimal"),
  ...truthTests("vector", "VectorFloat32"),
  BitAndSig: bitwise(
    (a, b) => a & b,
    (a, b) => a & b,
  ),
  BitOrSig: bitwise(
    (a, b) => a | b,
    (a, b) => a | b,
  ),
  BitXorSig: bitwise(
    (a, b) => a ^ b,
    (a, b) => a ^ b,
  ),
  BitNegSig: unary(
    "int",
    "int",
    (call) => (value) => wrapInt(toInt(~BigInt(value)), isUnsigned(call)),
  ),
  LeftShift: bitwise((a, b) => (b < 64n ? a << b : 0n)),
  RightShift: bitwise(
    (a, b) => (b < 64n ? a >> b : 0n),
    (a, b) => (b < 32 ? a >> b : 0),
  ),
};
