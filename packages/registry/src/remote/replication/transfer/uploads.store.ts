// The unfinished uploads of each policy, so that a later attempt continues them.

import { digest, json, repository, table } from "../../../base/index.ts";
import { policyPart } from "../keys.store.ts";

export const policyUploads = table({
  ...policyPart(5, { repository, digest }),
  value: json<{ readonly registry: string; readonly location: string }>(),
  name: "the unfinished replication of the blob",
  repair: "delete",
});
