// The lease that lets one registry process at a time recompute outdated scan results. It only avoids
// repeated work: two processes that recompute one result store the same thing.

import { single } from "../../../base/meta/key-formats.ts";
import { timedLease } from "../../../base/meta/leases.ts";
import { json, table } from "../../../base/meta/table.ts";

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
