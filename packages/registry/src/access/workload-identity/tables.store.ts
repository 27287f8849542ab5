// The workload identity rules of a robot are in one record, so that a login needs one read.

import { json, table, u32 } from "../../base/index.ts";
import type { WorkloadRule } from "./rule.core.ts";

/** The rules are sorted by name, and deleted with their robot. */
export const workloadRules = table({
  prefix: ["workloadIdentity", 1],
  key: u32,
  value: json<{ readonly rules: readonly WorkloadRule[] }>(),
  name: "the workload identity rules of robot",
  // A rule only allows logins.
  repair: "delete",
});
