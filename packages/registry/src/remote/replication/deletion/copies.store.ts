// What each push policy has written at its destination (copy-records.ts).

import type { RepositoryName } from "@sampan/oci/model";
import { json, repository, table, text } from "../../../base/index.ts";
import { policyPart } from "../keys.store.ts";
import type { CopyRecord } from "./ownership.core.ts";

/** A record that only spares its reference has no digest and no host. */
export interface StoredCopy extends Partial<CopyRecord> {
  readonly source: RepositoryName;
  /** A record counts only at its host and path, because the URL of a registry can be changed. */
  readonly host?: string;
  readonly reference: string;
}

/** The repository in the key is the destination's. */
export const policyCopies = table({
  ...policyPart(8, { repository, reference: text }),
  value: json<StoredCopy>(),
  name: "the replicated copy in",
  // The record may have said that the copy is foreign or spared, so without one it could be deleted.
  repair: (_, { repository: source, reference }) => ({
    source,
    reference,
    isSpared: true,
    isForeign: true,
  }),
});

/** The owner of such a copy is unknown, and its `source` may be the name at the destination. */
export function isRepaired(record: StoredCopy | null): boolean {
  return record?.isForeign === true && record.digest === undefined;
}
