// The labels of artifacts. Adding one locks both the manifest and the label, so it conflicts with the
// deletion of either.

import { err, ok, type Result } from "@sampan/env";
import type { Reader, Store, Transaction } from "@sampan/kv/txn";
import type { Digest, RepositoryName } from "@sampan/oci/model";
import { type CommitFailure, createOutbox, projectOf, runTransaction } from "../../base/index.ts";
import { type ManifestOf, manifestLinks } from "../manifests/manifest-records.ts";
import { findLabel, findLabels, type Label } from "./labels.store.ts";
import {
  artifactLabelsMax,
  deleteAssignment,
  labelIdsOf,
  labelManifests,
  labelRecords,
  manifestLabels,
} from "./tables.store.ts";

export { artifactLabelsMax, labelIdsOf };

export interface ArtifactLabel extends ManifestOf {
  readonly labelId: number;
  readonly actor: string;
  /** Wall clock, milliseconds since the epoch. */
  readonly nowMs: number;
}

export type ArtifactLabelFailure =
  | { readonly code: "manifest-unknown" }
  /** The label does not exist, or belongs to another project. */
  | { readonly code: "label-unknown" }
  | { readonly code: "label-added" }
  /** The artifact already has `artifactLabelsMax` labels. */
  | { readonly code: "labels-too-many" }
  | { readonly code: "label-not-added" };

export function addArtifactLabel(
  store: Store,
  what: ArtifactLabel,
): Promise<Result<null, ArtifactLabelFailure | CommitFailure>> {
  const { repository, digest, labelId } = what;
  const contested = [manifestLinks.key({ repository, digest }), labelRecords.key(labelId)];
  return runTransaction<null, ArtifactLabelFailure>(store, async (transaction, attempt) => {
    if (attempt.isRetry) await transaction.lock(contested, { hot: true });
    const label = await findLabel(transaction, labelId);
    if (label === null || !mayHave(repository, label)) return err({ code: "label-unknown" });
    if (!(await manifestLinks.has(transaction, what))) return err({ code: "manifest-unknown" });
    const ids = await labelIdsOf(transaction, what);
    if (ids.includes(labelId)) {
      return attempt.mayBeDone ? ok(null) : err({ code: "label-added" });
    }
    if (ids.length >= artifactLabelsMax) return err({ code: "labels-too-many" });
    await writeArtifactLabel(transaction, what, { operation: "create", name: label.name });
    return ok(null);
  });
}

export function mayHave(repository: RepositoryName, label: Label): boolean {
  return label.project === null || label.project.name === projectOf(repository);
}

export function removeArtifactLabel(
  store: Store,
  what: ArtifactLabel,
): Promise<Result<null, ArtifactLabelFailure | CommitFailure>> {
  const { labelId } = what;
  return runTransaction<null, ArtifactLabelFailure>(store, async (transaction, attempt) => {
    const ids = await labelIdsOf(transaction, what);
    if (!ids.includes(labelId)) {
      return attempt.mayBeDone ? ok(null) : err({ code: "label-not-added" });
    }
    const label = await findLabel(transaction, labelId);
    const name = label?.name ?? String(labelId);
    await writeArtifactLabel(transaction, what, { operation: "delete", name });
    return ok(null);
  });
}

/**
 * Returns the labels of each artifact of one repository, in the order of `digests`. For a
 * repository without labels this costs one read.
 */
export async function labelsOfArtifacts(
  reader: Reader,
  repository: RepositoryName,
  digests: readonly Digest[],
): Promise<Label[][]> {
  const all = manifestLabels.range({ repository });
  const some = await reader.scan(all, { limit: 1, keysOnly: true });
  if (some.length === 0) return digests.map(() => []);
  const ids = await Promise.all(
    digests.map((digest) => labelIdsOf(reader, { repository, digest })),
  );
  const distinct = [...new Set(ids.flat())];
  const labels = await findLabels(reader, distinct);
  const byId = new Map(distinct.map((id, index) => [id, labels[index] ?? null]));
  return ids.map((own) => own.map((id) => byId.get(id) ?? null).filter((label) => label !== null));
}

/** Adds or removes the label. The caller has checked that this is possible. */
export async function writeArtifactLabel(
  transaction: Transaction,
  { repository, digest, labelId, actor, nowMs }: ArtifactLabel,
  what: { readonly operation: "create" | "delete"; readonly name: string },
): Promise<void> {
  const { operation } = what;
  const id = { repository, digest, labelId };
  if (operation === "create") {
    await transaction.lock([manifestLinks.key({ repository, digest }), labelRecords.key(labelId)]);
    for (const each of [manifestLabels, labelManifests]) each.put(transaction, id, true);
  } else deleteAssignment(transaction, id);
  const outbox = createOutbox(transaction, { actor, occurredMs: nowMs });
  const name = `${what.name} on ${repository}@${digest}`;
  const project = projectOf(repository);
  outbox.add({ type: "managed", resource: "artifact-label", operation, name, project, labelId });
}
