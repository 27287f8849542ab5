// The record of the lease that makes one process the only writer of a policy (lease.ts).

import { json, type LeaseSeen, table } from "../../../base/index.ts";
import { policyPart } from "../keys.store.ts";

export interface LeaseRecord extends LeaseSeen {
  /** The start timestamps of the transactions that took it and that last wrote it. */
  readonly birthTs: string;
  readonly writeTs: string;
  /** Why the remote registry is unavailable, or empty. */
  readonly error: string;
}

export const policyLeases = table({
  ...policyPart(1, {}),
  value: json<LeaseRecord>(),
  name: ({ policy }) => `the lease of replication policy ${policy}`,
  repair: "delete",
});
