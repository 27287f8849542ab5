// The operators +, -, *, /, DIV and %. The types of the result and of the arguments say what is unsigned.

import { type EvalContext, SqlError } from "../context.ts";
import {
  countedSum,
  decimalRemainder,
  divideDecimals,
  formatDecimal,
  multiplyDecimals,
  negateDecimal,
  quotientScale,
  roundDecimal,
  shownDecimal,
  subtractDecimals,
  unitsAt,
  withCountedDigits,
} from "../types/decimal.ts";
import {
  addInts,
  divideInts,
  fitsInt,
  intTypeName,
  multiplyInts,
  negateInt,
  outOfRange,
  remainderOf,
  subtractInts,
  truncatedValue,
  wrapInt,
} from "../types/int.ts";
import { describeReal } from "../types/real.ts";
import type { Decimal, Int } from "../types/value.ts";
import { binary, isUnsigned, unary } from "./build.ts";
import type { Call, FunctionTable, SqlFunction } from "./call.ts";
import { isPadded } from "./padding.ts";

function divisionByZero(context: EvalContext): null {
  if (!context.has("dividedByZeroAsWarning")) throw new SqlError(1365, "Division by 0");
  context.warn(1365, "Division by 0");
  return null;
}

type Operation<Type> = (a: Type, b: Type, call: Call) => Type | null;

function intOperator(symbol: string, operate: Operation<Int>): SqlFunction {
  return binary("int", "int", (call) => {
    const unsigned = isUnsigned(call);
    return (a, b) => {
      const result = operate(a, b, call);
      if (result === null || fitsInt(result, unsigned)) return result;
      throw outOfRange(intTypeName(unsigned), `(${a} ${symbol} ${b})`);
    };
  });
}

/** DEGREES can give an infinite operand. A result that is NaN fails only a sum or a difference. */
function realOperator(symbol: string, operate: Operation<number>): SqlFunction {
  const allowsNaN = symbol !== "+" && symbol !== "-";
  return binary("real", "real", (call) => (a, b) => {
    const result = operate(a, b, call);
    if (result === null || Number.isFinite(result)) return result;
    if (allowsNaN && Number.isNaN(result)) return result;
    throw outOfRange("DOUBLE", `(${describeReal(a)} ${symbol} ${describeReal(b)})`);
  });
}

/** A sum that has no room for its digits after the point is an error. */
function exactSum(operate: (a: Decimal, b: Decimal) => Decimal): SqlFunction {
  return binary("decimal", "decimal", () => (a, b) => {
    const result = operate(a, b);
    if (result.scale >= Math.max(a.scale, b.scale)) return result;
    throw new SqlError(1265, "Data truncated: a sum has more digits than a DECIMAL holds");
  });
}

function quotient(a: Decimal, b: Decimal, context: EvalContext): Decimal | null {
  if (b.units === 0) return divisionByZero(context);
  const increment = context.statement.divPrecisionIncrement;
  const result = divideDecimals(a, b, increment);
  if (a.units !== 0 && result.scale < quotientScale(a, b, increment)) {
    truncatedValue(context, "DECIMAL", formatDecimal(shownDecimal(result)));
  }
  return result;
}

const plusInt = intOperator("+", addInts);
const smallestInt = -(2n ** 63n);
/** TiDB's check for overflow misses a signed 0 minus the smallest integer, which wraps around. */
const minusInt = intOperator("-", (a, b, call) =>
  a === 0 && b === smallestInt && !isUnsigned(call.arg(0)) ? b : subtractInts(a, b),
);
const intDivideInt = intOperator("DIV", (a, b, { context }) =>
  b === 0 ? divisionByZero(context) : divideInts(a, b),
);
const modInt = intOperator("%", (a, b, { context }) =>
  b === 0 ? divisionByZero(context) : remainderOf(a, b),
);

/** The protocol also has a signature for each combination of signed and unsigned arguments. */
function bySignedness(name: string, implementation: SqlFunction): FunctionTable {
  const suffixes = ["", "SignedSigned", "SignedUnsigned", "UnsignedSigned", "UnsignedUnsigned"];
  return Object.fromEntries(suffixes.map((suffix) => [name + suffix, implementation]));
}

export const arithmeticFunctions: FunctionTable = {
  ...bySignedness("PlusInt", plusInt),
  ...bySignedness("MinusInt", minusInt),
  ...bySignedness("IntDivideInt", intDivideInt),
  ...bySignedness("ModInt", modInt),
  MultiplyInt: intOperator("*", multiplyInts),
  // TiDB reads a negative factor as unsigned, so that 1 * -1 is 18446744073709551615.
  MultiplyIntUnsigned: intOperator("*", (a, b) => multiplyInts(wrapInt(a, true), wrapInt(b, true))),
  UnaryMinusInt: unary("int", "int", (call) => (value) => {
    const result = negateInt(value);
    if (!fitsInt(result, false)) throw outOfRange("BIGINT", `-${value}`);
    return wrapInt(result, isUnsigned(call));
  }),

  PlusReal: realOperator("+", (a, b) => a + b),
  MinusReal: realOperator("-", (a, b) => a - b),
  MultiplyReal: realOperator("*", (a, b) => a * b),
  DivideReal: realOperator("/", (a, b, { context }) => (b === 0 ? divisionByZero(context) : a / b)),
  ModReal: realOperator("%", (a, b, { context }) => (b === 0 ? divisionByZero(context) : a % b)),
  UnaryMinusReal: unary("real", "real", () => (value) => -value),

  PlusDecimal: exactSum(countedSum),
  MinusDecimal: exactSum(subtractDecimals),
  MultiplyDecimal: binary("decimal", "decimal", (call) => {
    const padding = [isPadded(call.arg(0)), isPadded(call.arg(1))] as const;
    return (a, b) => {
      const product = multiplyDecimals(a, b, padding);
      const isFraction = a.countedDigits === 0 && b.countedDigits === 0;
      return isFraction ? withCountedDigits(product, 0) : product;
    };
  }),
  DivideDecimal: binary("decimal", "decimal", ({ context, type }) => (a, b) => {
    const result = quotient(a, b, context);
    const isShort = result !== null && result.scale < type.decimal;
    return isShort ? roundDecimal(result, type.decimal) : result;
  }),
  IntDivideDecimal: binary("decimal", "int", (call) => (a, b) => {
    const exact = quotient(a, b, call.context);
    if (exact === null) return null;
    const result = unitsAt(exact, 0);
    const unsigned = isUnsigned(call.arg(0)) || isUnsigned(call.arg(1));
    if (fitsInt(result, unsigned)) return wrapInt(result, isUnsigned(call));
    throw outOfRange(intTypeName(unsigned), `(${formatDecimal(a)} DIV ${formatDecimal(b)})`);
  }),
  ModDecimal: binary(
    "decimal",
    "decimal",
    ({ context }) =>
      (a, b) =>
        b.units === 0 ? divisionByZero(context) : decimalRemainder(a, b),
  ),
  UnaryMinusDecimal: unary("decimal", "decimal", () => negateDecimal),
};
