// The lease of the comparison of the metadata store with the journal.

import { json, single, table, timedLease } from "../../base/index.ts";

export const comparisonLeases = table({
  prefix: ["epoch", 5],
  key: single,
  value: json<{ readonly token: string; readonly untilMs: number }>(),
  name: "the lease of the comparison with the journal",
  ifDamaged: "absent",
  repair: "delete",
});

export const comparisonLease = timedLease({
  table: comparisonLeases,
  // Repairs wait this long after a crash of the holder.
  leaseMs: 15_000,
  tokenOf: ({ token }) => token,
  recordOf: (token, untilMs) => ({ token, untilMs }),
  onRelease: "delete",
});
