// Checks and rebuilds the rows of the list index (content/manifests/list-rows.ts), while others write.

import { IoError, ok } from "@sampan/env";
import type { Key, Range, Reader, Snapshot, Store, Transaction } from "@sampan/kv/txn";
import type { RepositoryName, Tag } from "@sampan/oci/model";
import { hasTag } from "../../../content/manifests/artifact-visibility.ts";
import {
  chartKey,
  chartsPrefix,
  indexedMark,
  isChart,
  isIndexed,
  type Listed,
  type Order,
  orderKey,
  orderPrefix,
  orders,
  putChartRow,
  putListRows,
  putUntaggedRow,
  untaggedKey,
  untaggedPrefix,
} from "../../../content/manifests/list-rows.ts";
import type { ManifestOf } from "../../../content/manifests/manifest-records.ts";
import { readListed } from "../../../content/manifests/push-times.ts";
import { findAnyTags } from "../../../content/manifests/salvage.ts";
import {
  decodeTagRow,
  hasDigestName,
  tagRowKey,
  tagRowsRange,
  tagRowValue,
} from "../../../content/tags/tag-rows.ts";
import type { ProjectName } from "../../../core/project-name.ts";
import { textSegment } from "../../../meta/key-segments.ts";
import {
  keyPrefixes,
  manifestKey,
  manifestsRange,
  pushTimeKey,
  pushTimesRange,
  readFeatureKey,
  readKey,
  tagsRange,
  under,
} from "../../../meta/keys.ts";
import { runTransaction } from "../../../meta/outcome.ts";
import { scanPages } from "../../../meta/scan-pages.ts";
import { snapshotPerRead, withSnapshot } from "../../../meta/snapshot.ts";
import { manifestPullKey } from "../../pulls/pull-keys.store.ts";
import { type ArtifactScope, manifestIn, visitTags } from "../artifact-scan.store.ts";
import { decodeRow } from "./pages.store.ts";

const totalOnly = { skip: 0, limit: 0 } as const;
const rowsPerStep = 200;

/** Returns true if every artifact has its rows. There may be more rows. */
export async function isComplete(reader: Snapshot, scope: ArtifactScope): Promise<boolean> {
  const range =
    "repository" in scope
      ? pushTimesRange(scope.repository)
      : under(`${keyPrefixes.pushTime}${scope.project}/`);
  const [all, indexed] = await Promise.all([
    reader.count(range, totalOnly),
    reader.count(range, { ...totalOnly, valueStart: indexedMark }),
  ]);
  return all.total === indexed.total;
}

/** Returns true if each artifact has one row in the order, and nothing else has. */
export async function isInStep(
  reader: Snapshot,
  repository: RepositoryName,
  order: Order,
): Promise<boolean> {
  const artifacts = pushTimesRange(repository);
  const counts = await Promise.all([
    reader.count(artifacts, totalOnly),
    reader.count(artifacts, { ...totalOnly, valueStart: indexedMark }),
    reader.count(under(orderPrefix(order, repository)), totalOnly),
  ]);
  return counts.every(({ total }) => total === counts[0].total);
}

/** Returns true if there are as many rows of tags as tags. */
export async function areTagsInStep(
  reader: Snapshot,
  repository: RepositoryName,
): Promise<boolean> {
  const [tags, rows] = await Promise.all([
    reader.count(tagsRange(repository, null), totalOnly),
    reader.count(tagRowsRange(repository), totalOnly),
  ]);
  return tags.total === rows.total;
}

/** The manifests with a subject, in all repositories of the project. */
export function projectReferrersRange(project: ProjectName): Range {
  return under(`${keyPrefixes.referrer}${project}/`);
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
      pushTimeKey(repository, listed[index]?.link.pushedMs ?? 0, digest),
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
    ...(each.mark === null ? [] : checked.map((order) => orderKey(order, each))),
    ...(isChart(each.link) ? [chartKey(each)] : []),
  ]);
  const rows = await reader.getMany(keys.flat());
  return found.filter(({ mark }, index) => {
    const own = rows.splice(0, keys[index]?.length ?? 0);
    return own.includes(null) || (mark !== null && !isIndexed(mark));
  });
}

/** Returns the artifacts whose mark promises a row that is missing. No older release causes that. */
export async function findLostRows(
  reader: Reader,
  pushTimeKeys: readonly Key[],
): Promise<ManifestOf[]> {
  if (pushTimeKeys.length === 0) return [];
  const manifests = pushTimeKeys.map((key) => {
    const scope = { repository: readKey(key).text() as RepositoryName };
    return decodeRow({ scope, field: "push_time" }, key);
  });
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

/** Writes the missing rows of the project's charts that have a subject. No mark shows that they lack one. */
export function repairReferringCharts(
  store: Store,
  project: ProjectName,
  pause: () => Promise<void>,
): Promise<void> {
  return stepsOf(store, pause)(projectReferrersRange(project), async (transaction, keys) => {
    const manifests = keys.map((key) => {
      const segments = readKey(key);
      return { repository: manifestIn(segments).repository, digest: segments.digest() };
    });
    const charts = (await readListed(transaction, manifests)).flatMap((each) =>
      each && isChart(each.link) ? { ...each, mark: null } : [],
    );
    // A deletion deletes the row, and so conflicts with this.
    for (const each of await findLacking(transaction, charts, [])) putChartRow(transaction, each);
  });
}

/** Writes the missing rows of a repository, and deletes the surplus ones. Pauses after each step. */
export async function repairRows(
  store: Store,
  repository: RepositoryName,
  pause: () => Promise<void>,
): Promise<void> {
  const eachStep = stepsOf(store, pause);
  await eachStep(manifestsRange(repository, null), async (transaction, keys) => {
    const manifests = keys.map((key) => manifestIn(readKey(key)));
    const found = await readMarked(transaction, manifests);
    await addUntaggedRows(
      transaction,
      found.flatMap((each) => (each?.mark ? each : [])),
    );
    const lacking = await findLacking(transaction, found, orders);
    // A deletion also deletes the pull time, so this lock conflicts with it and with a pull.
    await transaction.lock(lacking.map(({ digest }) => manifestPullKey(repository, digest)));
    for (const each of lacking) (each.mark === null ? putChartRow : putListRows)(transaction, each);
  });

  // A transaction that makes a surplus row valid again writes it, and so conflicts with its deletion.
  for (const field of orders) {
    if (await withSnapshot(store, (reader) => isInStep(reader, repository, field))) continue;
    await eachStep(under(orderPrefix(field, repository)), async (transaction, keys) => {
      const rows = keys.map((key) => decodeRow({ scope: { repository }, field }, key));
      const found = await readMarked(transaction, rows);
      for (const [index, key] of keys.entries()) {
        const own = found[index] ?? null;
        const isValid = own?.mark != null && Buffer.compare(orderKey(field, own), key) === 0;
        if (!isValid) transaction.delete(key);
      }
    });
  }
  await eachStep(under(chartsPrefix + textSegment(repository)), async (transaction, keys) => {
    const charts = keys.map((key) => manifestIn(readFeatureKey(key)));
    const links = await transaction.getMany(
      charts.map(({ digest }) => manifestKey(repository, digest)),
    );
    for (const [index, key] of keys.entries()) if (links[index] === null) transaction.delete(key);
  });
  await eachStep(under(untaggedPrefix + textSegment(repository)), async (transaction, keys) => {
    const rows = keys.map((key) =>
      decodeRow({ scope: { repository }, field: "push_time", isUntagged: true }, key),
    );
    const [marks, tagged] = await Promise.all([
      transaction.getMany(
        rows.map(({ pushedMs, digest }) => pushTimeKey(repository, pushedMs, digest)),
      ),
      Promise.all(rows.map((row) => hasTag(transaction, row))),
    ]);
    for (const [index, key] of keys.entries()) {
      if (marks[index] === null || tagged[index]) transaction.delete(key);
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
  const all = [...untagged.values()];
  const rows = await transaction.getMany(all.map((each) => untaggedKey(each, each.link.pushedMs)));
  for (const [index, each] of all.entries())
    if (rows[index] === null) putUntaggedRow(transaction, each);
}

/** Any change of a tag writes or deletes its row, and so conflicts with the repair of that row. */
async function repairTagRows(
  store: Store,
  repository: RepositoryName,
  eachStep: EachStep,
): Promise<void> {
  await eachStep(tagsRange(repository, null), async (transaction, keys) => {
    const names = keys.map((key) => {
      const segments = readKey(key);
      segments.text();
      return { repository, tag: segments.text() as Tag };
    });
    const records = await findAnyTags(transaction, names);
    const tags = names.flatMap((name, index) => {
      const record = records[index];
      return record ? { ...record, ...name } : [];
    });
    const named = tags.filter(({ tag }) => hasDigestName(tag));
    const found = named.length === 0 ? [] : await readMarked(transaction, named);
    const accessories = new Set(named.filter((_, index) => !found[index]?.mark));
    const rows = await transaction.getMany(tags.map(tagRowKey));
    for (const [index, each] of tags.entries()) {
      const value = tagRowValue(each.tag, accessories.has(each));
      if (rows[index]?.[0] !== value[0]) transaction.put(tagRowKey(each), value);
    }
  });
  if (await withSnapshot(store, (reader) => areTagsInStep(reader, repository))) return;
  await eachStep(tagRowsRange(repository), async (transaction, keys) => {
    const rows = keys.map(decodeTagRow);
    const records = await findAnyTags(transaction, rows);
    for (const [index, row] of rows.entries()) {
      if (records[index]?.pushedMs !== row.pushedMs) transaction.delete(tagRowKey(row));
    }
  });
}
