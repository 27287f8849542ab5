// The lease that lets one registry process at a time recompute outdated scan results. It only avoids
// repeated work: two processes that recompute one result store the same thing.

import { json, single, table, timedLease } from "../../../base/index.ts";

export const recomputeLeases = table({
  prefix: ["scanning", 8],
  key: single,
  value: json<{ readonly token: string; readonly untilMs: number }>(),
  name: "the lease for recomputing scan results",
  repair: "delete",
});

export const recomputeLease = timedLease({
  table: recomputeLeases,
  leaseMs: 30_000,
  tokenOf: ({ token }) => token,
  recordOf: (token, untilMs) => ({ token, untilMs }),
  onRelease: "delete",
});
