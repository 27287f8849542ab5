// Removes the copy of a manifest, and ends its conversion. A copy can be made again, so it skips the
// recycle bin.

import { err, ok, type Result } from "@sampan/env";
import type { Store } from "@sampan/kv/txn";
import {
  type Actor,
  type CommitFailure,
  jobTasks,
  runTransaction,
  stopAll,
  withSnapshot,
} from "../../base/index.ts";
import {
  type ArtifactDeletion,
  deleteArtifact,
} from "../artifacts/deletion/artifact-removal.store.ts";
import { hasAccessories } from "../artifacts/deletion/dependants.store.ts";
import { hasTag } from "../manifests/artifact-visibility.ts";
import { findCopy, findOrigin } from "../manifests/lazy-copies.ts";
import type { ManifestOf } from "../manifests/manifest-records.ts";
import { conversionRecords } from "./conversions.store.ts";

export type Removal =
  { readonly outcome: "none" | "removed" } | { readonly outcome: "kept"; readonly reason: string };

/**
 * `withIndexes` says that the caller also removes the copies of all indexes. The copy of an untagged child
 * goes with them, and that of a tagged one has them removed first.
 */
export async function removeCopy(
  store: Store,
  what: ManifestOf & Actor & { readonly withIndexes?: boolean },
): Promise<Result<Removal, CommitFailure>> {
  const { repository, actor, nowMs } = what;
  const ended = await endConversion(store, what);
  if (!ended.ok) return ended;
  const digest = await withSnapshot(store, (reader) => findCopy(reader, what));
  if (digest === null) return ok({ outcome: "none" });
  for (;;) {
    const deleted = await deleteCopy(store, { repository, digest, actor, nowMs });
    if (deleted.ok) return ok({ outcome: "removed" });
    const { error } = deleted;
    if (error.code === "manifest-unknown") return ok({ outcome: "removed" });
    if (error.code === "tag-immutable") return kept(`the tag ${error.tag} is immutable`);
    if (error.code !== "manifest-in-use") return err(error);
    const { index } = error;
    if (index === null) {
      return kept(
        `a user has pushed, tagged or attached an artifact to ${digest}; delete it by digest`,
      );
    }
    const origin = await withSnapshot(store, (reader) =>
      findOrigin(reader, { repository, digest: index }),
    );
    if (origin === null || what.withIndexes !== true) return kept(`the index ${index} lists it`);
    if (!(await withSnapshot(store, (reader) => hasTag(reader, what))))
      return ok({ outcome: "none" });
    const parent = await removeCopy(store, { ...what, digest: origin.original });
    if (!parent.ok) return parent;
    if (parent.value.outcome !== "removed") return kept(`the index ${index} lists it`);
  }
}

/** A copy that a user has pushed or tagged is reported as in use. So is one with a signature or the like. */
export function deleteCopy(
  store: Store,
  copy: ManifestOf & Actor & Pick<ArtifactDeletion, "spared">,
): ReturnType<typeof deleteArtifact> {
  return deleteArtifact(store, {
    ...copy,
    isPermanent: true,
    withdrawsNothing: true,
    onlyUntagged: true,
    isKept: async (transaction) =>
      (await findOrigin(transaction, copy))?.isPushed === true ||
      (await hasAccessories(transaction, copy)),
    isChildKept: hasAccessories,
  });
}

const kept = (reason: string): Result<Removal, never> => ok({ outcome: "kept", reason });

function endConversion(
  store: Store,
  what: ManifestOf & Actor,
): Promise<Result<null, CommitFailure>> {
  return runTransaction<null, never>(store, async (transaction) => {
    const record = await conversionRecords.get(transaction, what);
    if (record === null) return ok(null);
    const task = await jobTasks.get(transaction, record.task);
    if (task !== null) await stopAll(transaction, { tasks: [task], name: task.kind }, what);
    conversionRecords.delete(transaction, what);
    return ok(null);
  });
}
