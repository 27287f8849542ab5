// Reads the events that an eStargz copy causes. They are changes of its original, so webhooks, scans and
// other consumers of pushes and deletions never see a copy.

import type { Digest, RepositoryName } from "@sampan/oci/model";
import type { OutboxEvent } from "../../base/index.ts";
import { copyAddedDetails, copyRemovedDetails } from "./lazy-copies.ts";

export interface CopyChange {
  readonly repository: RepositoryName;
  readonly original: Digest;
  readonly copy: Digest;
  readonly isRemoved: boolean;
}

/** Returns null for any other event. */
export function copyChangeIn(event: OutboxEvent): CopyChange | null {
  if (event.type !== "managed" || event.resource !== "artifact") return null;
  const { name, details = "" } = event;
  const isRemoved = details.startsWith(copyRemovedDetails);
  if (!isRemoved && !details.startsWith(copyAddedDetails)) return null;
  const [repository, original] = name.split("@") as [RepositoryName, Digest];
  const copy = details.slice(details.lastIndexOf(" ") + 1) as Digest;
  return { repository, original, copy, isRemoved };
}
