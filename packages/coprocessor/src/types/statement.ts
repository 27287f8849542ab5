// What the flags of a request reveal about its statement and about the SQL mode, which TiDB does not send.

import type { EvalContext } from "../context.ts";

export function isWrite(context: EvalContext): boolean {
  return context.has("inInsert") || context.has("inUpdateOrDelete");
}

/** A write lacks this flag only in a strict mode that has both NO_ZERO_DATE and NO_ZERO_IN_DATE. */
export function isKnownToRefuseZeroDates(context: EvalContext): boolean {
  return isWrite(context) && !context.has("ignoreZeroInDate");
}

/** TiDB refuses this in an UPDATE too, but sends that with the flags of a DELETE, in which it wraps. */
export function wrapsNegativeToUnsigned(context: EvalContext): boolean {
  return !context.has("inInsert") && !context.has("inLoadData");
}
