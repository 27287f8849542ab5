// Decodes the literals of expressions.

import { asBuffer } from "../codec/datum.ts";
import type { EvalContext } from "../context.ts";
import { hasBinaryCollation } from "../types/collation.ts";
import { roundDecimal } from "../types/decimal.ts";
import { decodeDecimal } from "../types/decimal-codec.ts";
import { durationOfNanoseconds } from "../types/duration.ts";
import { type EvalType, type FieldType, hasFlag, mysqlTypes } from "../types/field-type.ts";
import { wrapInt } from "../types/int.ts";
import { decodeJson } from "../types/json.ts";
import { parseReal } from "../types/real.ts";
import { fspOf, unpackTime } from "../types/time.ts";
import { fromUtc, timeZoneOf } from "../types/time-zone.ts";
import { type Bytes, type Int, toInt, type Value, type Values } from "../types/value.ts";
import { decodeVector } from "../types/vector.ts";
import { type Expr, exprTypes } from "./expr.ts";
import type { Evaluate, Expression } from "./expression.ts";
import { malformed, typedExpression } from "./typed.ts";

/** For clients that send a literal without a type. */
const untyped: FieldType = {
  tp: mysqlTypes.unspecified,
  flag: 0,
  flen: -1,
  decimal: -1,
  collate: 63,
  charset: "binary",
  elems: [],
};

export function compileLiteral(expr: Expr, context: EvalContext): Expression {
  const type = expr.fieldType ?? untyped;
  const bytes = asBuffer(expr.val);
  const constant = (produces: EvalType | "null", value: Value): Expression =>
    typedExpression(type, produces, () => value, true);
  switch (expr.tp) {
    case exprTypes.null:
      return constant("null", null);
    case exprTypes.int64:
      return constant("int", wrapInt(signedOf(bytes), hasFlag(type, "unsigned")));
    case exprTypes.uint64:
      return constant(
        "int",
        wrapInt(unsignedOf(bytes), hasFlag(type, "unsigned") || type === untyped),
      );
    case exprTypes.enum:
    case exprTypes.set:
      return constant("int", unsignedOf(bytes));
    case exprTypes.float32:
    case exprTypes.float64:
      return constant("real", realOf(bytes));
    case exprTypes.string:
    case exprTypes.bytes:
    case exprTypes.bit:
      return stringLiteral(type, bytes.toString("latin1"), expr.tp === exprTypes.bit, context);
    case exprTypes.decimal: {
      const value = decodeDecimal(bytes, 0);
      return constant("decimal", roundDecimal(value, Math.max(value.scale, type.decimal)));
    }
    case exprTypes.duration:
      return constant("duration", durationOfNanoseconds(signedOf(bytes), fspOf(type.decimal)));
    case exprTypes.time: {
      const time = unpackTime(unsignedOf(bytes), type.tp, fspOf(type.decimal));
      return constant(
        "time",
        type.tp === mysqlTypes.timestamp ? fromUtc(time, timeZoneOf(context)) : time,
      );
    }
    case exprTypes.json:
      // The first byte is the datum's flag.
      return constant("json", decodeJson(bytes, 1));
    case exprTypes.vector:
      return constant("vector", decodeVector(bytes, 0));
    default:
      throw malformed(`the store does not know expressions of type ${expr.tp}`);
  }
}

/** A string can also be read as a number, because TiDB sends a literal such as 0x41 without a cast. */
function stringLiteral(
  type: FieldType,
  text: Bytes,
  isBit: boolean,
  context: EvalContext,
): Expression {
  const string = typedExpression(type, "string", () => text, true);
  const isBinary = isBit || type.tp === mysqlTypes.bit || hasBinaryCollation(type);
  function read(wanted: EvalType): Evaluate<Value> {
    if (isBinary && wanted === "int")
      return () => wrapInt(bigEndian(text, context), isBit || hasFlag(type, "unsigned"));
    if (wanted === "real")
      return () => (isBinary ? Number(bigEndian(text, context)) : parseReal(text, context));
    return string.as(wanted);
  }
  return {
    ...string,
    as: <Type extends EvalType>(wanted: Type) => read(wanted) as Evaluate<Values[Type]>,
  };
}

function bigEndian(text: Bytes, context: EvalContext): Int {
  const hex = Buffer.from(text, "latin1").toString("hex");
  if (!/[^0]/.test(hex.slice(0, -16))) return toInt(BigInt(`0x0${hex.slice(-16)}`));
  context.truncated(1292, `Truncated incorrect BINARY value: '0x${hex.slice(0, 126)}'`);
  return 2n ** 64n - 1n;
}

function bitsOf(bytes: Uint8Array): bigint {
  if (bytes.length < 8) throw malformed(`a number has ${bytes.length} bytes instead of 8`);
  return asBuffer(bytes).readBigUInt64BE(0);
}

function unsignedOf(bytes: Uint8Array): Int {
  return toInt(bitsOf(bytes));
}

export function signedOf(bytes: Uint8Array): Int {
  return toInt(bitsOf(bytes) - 2n ** 63n);
}

/** To sort bytewise, a positive number has its sign bit set and a negative one has every bit inverted. */
function realOf(bytes: Uint8Array): number {
  const bits = bitsOf(bytes);
  const buffer = Buffer.alloc(8);
  buffer.writeBigUInt64BE(bits >= 2n ** 63n ? bits - 2n ** 63n : BigInt.asUintN(64, ~bits));
  return buffer.readDoubleBE(0);
}
