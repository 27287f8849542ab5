// The message for each reason why a restore fails.

import { describeExcess } from "../../../content/index.ts";
import type { RestoreFailure } from "./restoration.store.ts";

type Kind = "not-found" | "conflict" | "forbidden" | "denied" | "precondition" | "unavailable";

export function describeFailure(failure: RestoreFailure): { kind: Kind; message: string } {
  const as = (kind: Kind, message: string) => ({ kind, message });
  switch (failure.code) {
    case "artifact-gone":
      return as("not-found", "the artifact is neither in the repository nor in the recycle bin");
    case "entry-gone":
      return as("not-found", "the entry has just been restored or purged, or has expired");
    case "project-unknown":
      return as("not-found", "the project was deleted");
    case "being-deleted":
      return as("conflict", "the repository is being deleted; try again");
    case "deleted":
      return as("conflict", "a part of the artifact was deleted during the restore; try again");
    case "tag-changed":
      return as("conflict", `the tag ${failure.tag} has just been changed`);
    case "tag-immutable":
      return as("precondition", `the tag ${failure.tag} is configured as immutable`);
    case "quota-exceeded":
      return as("forbidden", describeExcess(failure));
    case "bin-off":
      return as("precondition", "the recycle bin is off, so this removal could not be undone");
    case "incomplete":
      return as("precondition", "it stays, because not everything of that time can be restored");
    case "over-quota":
      return as("forbidden", "the result of the restore would exceed the project's storage quota");
    case "withdrawn":
      return as(
        "forbidden",
        "it is a signature or another accessory, so restoring it needs the permission artifact:delete",
      );
    case "history-expired":
      return as("not-found", "the history of the tag does not reach back to that time");
    case "name-released":
      return as(
        "conflict",
        "the mirror of docker.io now answers for the repository's name; " +
          "an administrator can take it back with: sampan project override add NAME",
      );
    case "read-only":
      return as("denied", "the registry is in read-only mode");
    case "contended":
      return as("unavailable", "it conflicted with a concurrent change; try again");
    case "undetermined":
      return as("unavailable", "the commit result is unknown; try again");
    default:
      return as("conflict", "some of its content is missing or damaged; run: sampan store check");
  }
}
