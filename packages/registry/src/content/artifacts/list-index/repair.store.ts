// Checks and rebuilds the rows of the list index (content/manifests/list-rows.ts), while others write.

import { IoError, ok } from "@sampan/env";
import type { Key, Range, Reader, Snapshot, Store, Transaction } from "@sampan/kv/txn";
import type { RepositoryName } from "@sampan/oci/model";
import {
  inProject,
  type ProjectName,
  runTransaction,
  scanPages,
  snapshotPerRead,
  withSnapshot,
} from "../../../base/index.ts";
import { hasTag } from "../../manifests/artifact-visibility.ts";
import {
  chartRows,
  isChart,
  isIndexed,
  type Listed,
  type Order,
  orderRowOf,
  orderRows,
  orders,
  pushTimeOf,
  pushTimeRows,
  putChartRow,
  putListRows,
  untaggedRows,
} from "../../manifests/list-rows.ts";
import type { ManifestOf } from "../../manifests/manifest-records.ts";
import { manifestLinks, tagRecords } from "../../manifests/manifest-records.ts";
import { readListed } from "../../manifests/push-times.ts";
import { findAnyTags } from "../../manifests/salvage.ts";
import { pullTimes } from "../../pulls/tables.store.ts";
import { listRepositoryNames } from "../../repositories/repositories.ts";
import { hasDigestName, isTagShown, tagRows } from "../../tags/tag-rows.ts";
import { type ArtifactScope, visitTags } from "../artifact-scan.store.ts";

const totalOnly = { skip: 0, limit: 0 } as const;
const rowsPerStep = 200;
const repositoriesPage = 100;
export const repairPauseMs = 5;

/** Returns true if every artifact has its rows. There may be more rows. */
export async function isComplete(reader: Snapshot, scope: ArtifactScope): Promise<boolean> {
  const range =
    "repository" in scope
      ? pushTimeRows.range({ repository: scope.repository })
      : inProject(pushTimeRows, scope.project);
  const [all, indexed] = await Promise.all([
    reader.count(range, totalOnly),
    reader.count(range, { ...totalOnly, valueStart: pushTimeRows.encode(true) }),
  ]);
  return all.total === indexed.total;
}

/** Returns true if each artifact has one row in the order, and nothing else has. */
export async function isInStep(
  reader: Snapshot,
  repository: RepositoryName,
  order: Order,
): Promise<boolean> {
  const artifacts = pushTimeRows.range({ repository });
  const counts = await Promise.all([
    reader.count(artifacts, totalOnly),
    reader.count(artifacts, { ...totalOnly, valueStart: pushTimeRows.encode(true) }),
    reader.count(orderRows[order].range({ repository }), totalOnly),
  ]);
  return counts.every(({ total }) => total === counts[0].total);
}

/** Returns true if there are as many rows of tags as tags. */
export async function areTagsInStep(
  reader: Snapshot,
  repository: RepositoryName,
): Promise<boolean> {
  const [tags, rows] = await Promise.all([
    reader.count(tagRecords.range({ repository }), totalOnly),
    reader.count(tagRows.range({ repository }), totalOnly),
  ]);
  return tags.total === rows.total;
}

/** `mark` is the value of the push-time row, or null if the manifest is not listed. */
type Found = Listed & { readonly mark: Uint8Array | null };

/** In the order of `manifests`; null for one that is gone or unreadable. */
async function readMarked(
  reader: Reader,
  manifests: readonly ManifestOf[],
): Promise<(Found | null)[]> {
  const listed = await readListed(reader, manifests);
  const marks = await reader.getMany(
    manifests.map(({ repository, digest }, index) =>
      pushTimeRows.key({ repository, pushedMs: listed[index]?.link.pushedMs ?? 0, digest }),
    ),
  );
  return listed.map((each, index) => each && { ...each, mark: marks[index] ?? null });
}

/** Returns the manifests that lack their mark, their chart's row or a row in one of the orders. */
async function findLacking(
  reader: Reader,
  marked: readonly (Found | null)[],
  checked: readonly Order[],
): Promise<Found[]> {
  const found = marked.filter((each) => each !== null);
  const keys = found.map((each) => [
    ...(each.mark === null
      ? []
      : checked.map((order) => orderRows[order].key(orderRowOf(order, each)))),
    ...(isChart(each.link) ? [chartRows.key(each)] : []),
  ]);
  const rows = await reader.getMany(keys.flat());
  return found.filter(({ mark }, index) => {
    const own = rows.splice(0, keys[index]?.length ?? 0);
    return own.includes(null) || (mark !== null && !isIndexed(mark));
  });
}

/** Returns the artifacts whose mark promises a row that is missing. */
export async function findLostRows(
  reader: Reader,
  pushTimeKeys: readonly Key[],
): Promise<ManifestOf[]> {
  if (pushTimeKeys.length === 0) return [];
  const manifests = pushTimeKeys.map(pushTimeRows.idOf);
  return (await findLacking(reader, await readMarked(reader, manifests), ["size"])).filter(
    ({ mark }) => isIndexed(mark),
  );
}

/** Runs `step` in one transaction for each page of the range's keys. */
type EachStep = (
  range: Range,
  step: (transaction: Transaction, keys: readonly Key[]) => Promise<void>,
) => Promise<void>;

function stepsOf(store: Store, pause: () => Promise<void>): EachStep {
  return async (range, step) => {
    const options = { limit: rowsPerStep, keysOnly: true };
    for await (const entries of scanPages(snapshotPerRead(store), range, options)) {
      const keys = entries.map(({ key }) => key);
      const done = await runTransaction(store, async (each) => ok(await step(each, keys)));
      if (!done.ok) throw new IoError("busy", "the commit of the list index was not confirmed");
      await pause();
    }
  };
}

/** Runs `repairRows` on each repository of the project, or of all projects. */
export async function repairRepositories(
  store: Store,
  project: ProjectName | null,
  pause: () => Promise<void>,
): Promise<void> {
  let after: string | null = null;
  for (let more = true; more;) {
    const cursor: Parameters<typeof listRepositoryNames>[1] = {
      project,
      after,
      limit: repositoriesPage,
    };
    const page = await withSnapshot(store, (reader) => listRepositoryNames(reader, cursor));
    for (const repository of page.names) {
      await repairRows(store, repository, pause);
      after = repository;
    }
    more = page.more;
  }
}

/** Writes the missing rows of a repository, and deletes the surplus ones. Pauses after each step. */
export async function repairRows(
  store: Store,
  repository: RepositoryName,
  pause: () => Promise<void>,
): Promise<void> {
  const eachStep = stepsOf(store, pause);
  await eachStep(manifestLinks.range({ repository }), async (transaction, keys) => {
    const manifests = keys.map(manifestLinks.idOf);
    const found = await readMarked(transaction, manifests);
    await addUntaggedRows(
      transaction,
      found.flatMap((each) => (each?.mark ? each : [])),
    );
    const lacking = await findLacking(transaction, found, orders);
    // A deletion also deletes the pull time, so this lock conflicts with it and with a pull.
    await transaction.lock(lacking.map(({ digest }) => pullTimes.key({ repository, digest })));
    for (const each of lacking) (each.mark === null ? putChartRow : putListRows)(transaction, each);
  });

  // A transaction that makes a surplus row valid again writes it, and so conflicts with its deletion.
  for (const field of orders) {
    if (await withSnapshot(store, (reader) => isInStep(reader, repository, field))) continue;
    await eachStep(orderRows[field].range({ repository }), async (transaction, keys) => {
      const rows = keys.map(orderRows[field].idOf);
      const found = await readMarked(transaction, rows);
      for (const [index, key] of keys.entries()) {
        const own = found[index] ?? null;
        const valid = own?.mark == null ? null : orderRows[field].key(orderRowOf(field, own));
        if (valid === null || Buffer.compare(valid, key) !== 0) transaction.delete(key);
      }
    });
  }
  await eachStep(chartRows.range({ repository }), async (transaction, keys) => {
    const isLinked = await manifestLinks.hasMany(transaction, keys.map(chartRows.idOf));
    for (const [index, key] of keys.entries()) if (!isLinked[index]) transaction.delete(key);
  });
  await eachStep(untaggedRows.range({ repository }), async (transaction, keys) => {
    const rows = keys.map(untaggedRows.idOf);
    const [isListed, tagged] = await Promise.all([
      pushTimeRows.hasMany(transaction, rows),
      Promise.all(rows.map((row) => hasTag(transaction, row))),
    ]);
    for (const [index, key] of keys.entries()) {
      if (!isListed[index] || tagged[index]) transaction.delete(key);
    }
  });
  await repairTagRows(store, repository, eachStep);
}

/** `artifacts` must be in the order of their digests. A new tag or a deletion conflicts with a new row. */
async function addUntaggedRows(
  transaction: Transaction,
  artifacts: readonly Listed[],
): Promise<void> {
  const untagged = new Map(artifacts.map((each) => [each.digest, each]));
  await visitTags(transaction, artifacts, ({ digest }) => untagged.delete(digest));
  if (untagged.size === 0) return;
  const all = [...untagged.values()].map(pushTimeOf);
  const rows = await untaggedRows.getMany(transaction, all);
  for (const [index, each] of all.entries())
    if (rows[index] === null) untaggedRows.put(transaction, each, true);
}

/** Any change of a tag writes or deletes its row, and so conflicts with the repair of that row. */
async function repairTagRows(
  store: Store,
  repository: RepositoryName,
  eachStep: EachStep,
): Promise<void> {
  await eachStep(tagRecords.range({ repository }), async (transaction, keys) => {
    const names = keys.map(tagRecords.idOf);
    const records = await findAnyTags(transaction, names);
    const tags = names.flatMap((name, index) => {
      const record = records[index];
      return record ? { ...record, ...name } : [];
    });
    const named = tags.filter(({ tag }) => hasDigestName(tag));
    const found = named.length === 0 ? [] : await readMarked(transaction, named);
    const accessories = new Set(named.filter((_, index) => !found[index]?.mark));
    const rows = await transaction.getMany(tags.map(tagRows.key));
    for (const [index, each] of tags.entries()) {
      const value = tagRows.encode(isTagShown(each.tag, accessories.has(each)));
      if (rows[index]?.[0] !== value[0]) transaction.put(tagRows.key(each), value); // tidy: repairs bytes
    }
  });
  if (await withSnapshot(store, (reader) => areTagsInStep(reader, repository))) return;
  await eachStep(tagRows.range({ repository }), async (transaction, keys) => {
    const rows = keys.map(tagRows.idOf);
    const records = await findAnyTags(transaction, rows);
    for (const [index, row] of rows.entries()) {
      if (records[index]?.pushedMs !== row.pushedMs) tagRows.delete(transaction, row);
    }
  });
}
