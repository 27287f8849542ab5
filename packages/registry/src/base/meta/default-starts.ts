// Records when the default period of a setting began to apply. The age of older data counts from then, so
// that a new default expires nothing at once.

import { type KeyFormat, text } from "./key-formats.ts";
import { json, table } from "./table.ts";

export type PeriodSetting = "audit_pull_retention" | "oidc_groups_max_age";

/** Without a record, the default has always applied. If `ms` is null, it does not apply at all. */
export const defaultStarts = table({
  prefix: ["migrations", 20],
  key: text as KeyFormat<PeriodSetting>,
  value: json<{ readonly ms: number | null }>(),
  name: "the start of the default period of",
  repair: ({ nowMs }) => ({ ms: nowMs }),
});
