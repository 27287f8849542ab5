// The source repository that each name at a policy's destination belongs to (owners.ts).

import type { RepositoryName } from "@sampan/oci/model";
import { json, repository, table } from "../../../base/index.ts";
import { policyPart } from "../keys.store.ts";

/** The repository in the key is the destination's. */
export const policyOwners = table({
  ...policyPart(10, { repository }),
  value: json<{ readonly source: RepositoryName }>(),
  name: "the source of the replicated repository",
  // Without a record, the owner is found from the policy's earlier copies.
  repair: "delete",
});
