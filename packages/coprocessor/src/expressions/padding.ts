// TiDB fills the digits before the point of some decimals to whole words. Those zeros take room in a
// product, which then keeps fewer digits after the point.

import { fitsInt } from "../types/int.ts";
import type { Expression } from "./expression.ts";

const computedInWords =
  /^(?:(?:Plus|Minus|Multiply|CastIntAs)Decimal|RoundDec|(?:Ceil|Floor)\w+ToDec)$/;
const passedOn = /^(?:UnaryMinus|Abs|CastDecimalAs)Decimal$/;

/** True if every value of the expression is padded. Others can say so themselves, by `countedDigits`. */
export function isPadded(expression: Expression): boolean {
  if (expression.isConstant) {
    // TiDB has probably converted it from an integer.
    const value = expression.as("decimal")([]);
    return value?.scale === 0 && fitsInt(value.units, value.units > 0);
  }
  const { signature = "", args: [operand] = [] } = expression.origin ?? {};
  return operand !== undefined && passedOn.test(signature)
    ? isPadded(operand)
    : computedInWords.test(signature);
}
