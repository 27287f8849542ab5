// Compares an artifact or a repository with what it has at the source of an import, and lists the
// writes that bring it up to date. A dry run and a real one therefore cannot disagree.

import { ok, type Result } from "@sampan/env";
import type { Reader, Store, Transaction } from "@sampan/kv/txn";
import {
  type Digest,
  type RepositoryName,
  type Tag,
  tagVersionAheadMsMax,
} from "@sampan/oci/model";
import {
  type ApiImportState,
  type CommitFailure,
  live,
  readBatch,
  runTransaction,
  withSnapshot,
} from "../../base/index.ts";
import {
  artifactLabelsMax,
  decodeNumber,
  findLabels,
  findRepository,
  hasDamagedPart,
  hasSuspects,
  importedManifests,
  importedRepositories,
  labelIdsOf,
  type ManifestOf,
  manifestLinks,
  manifestTags,
  mayHave,
  movePushTime,
  pullCounts,
  pullTimes,
  putDescription,
  putPullTime,
  putTagPulls,
  type RepositoryValues,
  readDescriptions,
  repositoryRecords,
  repushes,
  writeArtifactLabel,
} from "../../content/index.ts";

export interface Import {
  readonly repository: RepositoryName;
  readonly actor: string;
  readonly nowMs: number;
}

interface Times {
  readonly pushedMs: number;
  readonly pulledMs: number;
}

export interface SourceArtifact extends Times {
  readonly digest: Digest;
  readonly labelIds: readonly number[];
  readonly tags: readonly (Times & { readonly tag: Tag })[];
}

interface Update {
  readonly writes: ((transaction: Transaction) => Promise<void> | void)[];
  hasConflict: boolean;
}

/** `plan` returns null if the object does not exist. */
export async function applyUpdate(
  store: Store,
  plan: (reader: Reader) => Promise<Update | null>,
  { isDryRun }: { readonly isDryRun: boolean },
): Promise<Result<ApiImportState, CommitFailure>> {
  const stateOf = (update: Update | null): ApiImportState => {
    if (update === null) return "absent";
    if (update.hasConflict) return "conflict";
    return isDryRun && update.writes.length > 0 ? "outdated" : "current";
  };
  if (isDryRun) return ok(stateOf(await withSnapshot(store, plan)));
  return runTransaction<ApiImportState, never>(store, async (transaction) => {
    const update = await plan(transaction);
    for (const write of update?.writes ?? []) await write(transaction);
    return ok(stateOf(update));
  });
}

/** As in a push, a time that is too far ahead is ignored, because it would stay the newest. */
export function isUsablePushTime(pushedMs: number, nowMs: number): boolean {
  return pushedMs > 0 && pushedMs <= nowMs + tagVersionAheadMsMax;
}

/** A pull time never goes back, so the pulls from this registry stay. */
export async function planArtifact(
  reader: Reader,
  run: Import,
  source: SourceArtifact,
): Promise<Update | null> {
  const { repository } = run;
  const { digest, pushedMs, pulledMs } = source;
  const [flag, link = null, arrival = null, pull = null, ...rows] = await reader.getMany([
    hasSuspects.key(null),
    manifestLinks.key({ repository, digest }),
    repushes.key({ repository, digest }),
    pullTimes.key({ repository, digest }),
    ...source.tags.map(({ tag }) => manifestTags.key({ repository, digest, tag })),
  ]);
  if (link === null) return null;
  // The import then copies a damaged artifact again.
  if (flag && (await hasDamagedPart(reader, digest))) return null;
  const update = await planLabels(reader, { ...run, digest }, source.labelIds);
  const { writes } = update;
  const record = manifestLinks.decode(link);
  if (isUsablePushTime(pushedMs, run.nowMs) && pushedMs !== record.pushedMs) {
    writes.push((to) => movePushTime(to, { repository, digest, pushedMs }, record));
  }
  // Retention would otherwise count the artifact's days from its arrival, as for a replica.
  if (arrival !== null) writes.push((to) => repushes.delete(to, { repository, digest }));
  if (pulledMs > decodeNumber(pull)) {
    writes.push((to) => putPullTime(to, { repository, digest }, pulledMs));
  }
  const pulled = source.tags.filter((each, index) => {
    const row = rows[index] ?? null;
    return row !== null && each.pulledMs > (manifestTags.decode(row).pulledMs ?? 0);
  });
  const tags = new Map(pulled.map((each) => [each.tag, { digest, pulledMs: each.pulledMs }]));
  if (tags.size > 0) writes.push((to) => putTagPulls(to, [{ repository, tags }]));
  // The lock conflicts with a deletion of the manifest.
  if (writes.length > 0)
    writes.unshift((to) => to.lock([manifestLinks.key({ repository, digest })]));
  return update;
}

/** Repeats the source's changes since the last import, so the changes of users here stay. */
async function planLabels(
  reader: Reader,
  of: Import & ManifestOf,
  wanted: readonly number[],
): Promise<Update> {
  const stored = await importedManifests.get(reader, of);
  // An import's own push writes the record, so a manifest without one is a user's.
  const record = stored ?? { labelIds: [], isLocal: true };
  const imported = new Set(record.labelIds);
  const removed = [...imported].filter((id) => !wanted.includes(id));
  const changed = [...removed, ...wanted.filter((id) => !imported.has(id))];
  const update: Update = { writes: [], hasConflict: false };
  if (changed.length > 0) {
    const held = new Set(await labelIdsOf(reader, of));
    const labels = await findLabels(reader, changed);
    for (const [index, labelId] of changed.entries()) {
      const label = labels[index] ?? null;
      const name = label?.name ?? String(labelId);
      const write = (operation: "create" | "delete") =>
        update.writes.push((to) => writeArtifactLabel(to, { ...of, labelId }, { operation, name }));
      if (index < removed.length) {
        imported.delete(labelId);
        if (held.delete(labelId)) write("delete");
      } else if (held.has(labelId)) imported.add(labelId);
      else if (label !== null && mayHave(of.repository, label) && held.size < artifactLabelsMax) {
        imported.add(labelId);
        held.add(labelId);
        write("create");
      } else update.hasConflict = true;
    }
  }
  if (stored === null || changed.length > 0) {
    update.writes.push((to) =>
      importedManifests.put(to, of, { ...record, labelIds: [...imported] }),
    );
  }
  return update;
}

/** Adds the source's pulls since the last import. A description that a user wrote here stays. */
export async function planRepository(
  reader: Reader,
  run: Import,
  source: RepositoryValues & { readonly createdMs: number },
): Promise<Update | null> {
  const { repository } = run;
  const found = await findRepository(reader, repository);
  if (found === null) return null;
  const [imported, pulls] = await readBatch(reader, [
    importedRepositories.at(repository),
    pullCounts.at(repository),
  ]);
  const last = imported ?? { description: "", pullCount: 0 };
  const [current] = await readDescriptions(reader, [repository]);
  const isNewText = source.description !== last.description;
  const hasConflict = isNewText && current !== last.description && current !== source.description;
  const description = hasConflict ? last.description : source.description;
  const writes: Update["writes"] = [];
  if (isNewText && !hasConflict)
    writes.push((to) => putDescription(to, { ...run, text: description }));
  const { pullCount, createdMs } = source;
  if (pullCount !== last.pullCount) {
    // The source's count falls if its repository is deleted and created again.
    const count = (pulls ?? 0) + Math.max(0, pullCount - last.pullCount);
    writes.push((to) => pullCounts.put(to, repository, count));
  }
  if (createdMs > 0 && createdMs < found.createdMs) {
    writes.push((to) => repositoryRecords.put(to, repository, { state: live, createdMs }));
  }
  // A deletion of the repository deletes this key, and so conflicts with the write.
  if (writes.length > 0)
    writes.push((to) => importedRepositories.put(to, repository, { description, pullCount }));
  return { writes, hasConflict };
}
