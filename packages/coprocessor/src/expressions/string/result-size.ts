// The limit on the size of a function's result.

import { type EvalContext, SqlError } from "../../context.ts";

/** The default of `max_allowed_packet`. TiDB does not send the setting with a request. */
export const resultBytesMax = 64 * 1024 * 1024;

export function tooLarge(name: string): SqlError {
  const limit = `max_allowed_packet (${resultBytesMax})`;
  return new SqlError(1301, `Result of ${name}() was larger than ${limit} - truncated`);
}

/** For a function whose result TiDB does not limit, where NULL would be a wrong result. */
export function checkResultSize(name: string, size: number): void {
  if (size > resultBytesMax) throw tooLarge(name);
}

export function exceedsPacket(context: EvalContext, name: string): null {
  const error = tooLarge(name);
  if (!context.has("truncateAsWarning") && !context.has("ignoreTruncate")) throw error;
  context.warn(error.code, error.message);
  return null;
}
