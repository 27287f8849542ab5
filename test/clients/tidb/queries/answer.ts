// What a query returned, and whether two such answers agree.

import { unknownErrorCode } from "@sampan/coprocessor";
import { isError, type SqlError } from "../sql.ts";

/** The rows as lines of text, or the error. */
export type Answer = { readonly lines: readonly string[] } | SqlError;

/** The codes of TiDB and unistore for any error. TiDB also reports some of a store's codes as 1105. */
const generalCodes: readonly number[] = [unknownErrorCode, 1];

export function agree(one: Answer, other: Answer): boolean {
  if (isError(one)) return isError(other) && isSameKind(one, other);
  return !isError(other) && one.lines.join("\n") === other.lines.join("\n");
}

/** The code is the kind. A general code does not identify one, so the wording then decides. */
function isSameKind(one: SqlError, other: SqlError): boolean {
  const isGeneral = generalCodes.includes(one.code) || generalCodes.includes(other.code);
  return isGeneral ? wordingOf(one) === wordingOf(other) : one.code === other.code;
}

/** Omits the values, because the two sides may fail on different rows. */
function wordingOf({ message }: SqlError): string {
  // TiDB passes on Go's message for a malformed part of a time, which the store words differently.
  return message
    .replace(/^strconv\.Atoi: parsing (".*"):/s, "cannot read $1 as part of a time:")
    .replace(/['"].*['"]|(?<=Invalid \w+ text: ).*|-?\d[\d.e+-]*/gs, "");
}
