// Parses the pagination parameters `n` and `last`.

import type { Result } from "@sampan/env";
import { err, ok } from "@sampan/env";

/** The maximum page size, regardless of `n`. The `Link` header points to the next page. */
export const pageEntriesMax = 10_000;
/** The maximum length of `last`. No name or tag is this long. */
const lastCharsMax = 1_024;

export interface Page {
  readonly limit: number;
  readonly after: string | null;
}

/** `entriesDefault` is the page size if the client sends no `n`. */
export function parsePage(
  query: URLSearchParams,
  entriesDefault: number,
): Result<Page, "pagination-invalid"> {
  const after = query.get("last");
  if ((after?.length ?? 0) > lastCharsMax) return err("pagination-invalid");
  const text = query.get("n");
  if (text !== null && !/^[0-9]{1,15}$/.test(text)) return err("pagination-invalid");
  const wanted = text === null ? entriesDefault : Number(text);
  return ok({
    limit: Math.min(wanted, pageEntriesMax),
    after: after === null || after === "" ? null : after,
  });
}
