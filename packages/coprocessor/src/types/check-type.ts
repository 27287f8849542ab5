// Refuses the types that the store does not know.

import { invalidRequest } from "../context.ts";
import { type FieldType, mysqlTypes } from "./field-type.ts";

const knownTypes: ReadonlySet<number> = new Set(Object.values(mysqlTypes));
/**
 * TiDB defines this many bits of `flag`. Those that are not in `fieldFlags` describe a column's keys and
 * default, or the state of its schema change, or are for TiDB's parser. They do not change a value.
 */
const flagBits = 25;

/** Throws `SqlError` if the type or one of its flags is unknown, because its values would be misread. */
export function checkType({ tp, flag }: Pick<FieldType, "tp" | "flag">): void {
  if (!knownTypes.has(tp)) throw invalidRequest(`the MySQL type ${tp} is unknown`);
  if (flag >>> flagBits === 0) return;
  const unknown = (flag >>> flagBits) * 2 ** flagBits;
  throw invalidRequest(`the flags 0x${unknown.toString(16)} of a type are unknown`);
}
