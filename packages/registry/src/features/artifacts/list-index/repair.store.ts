// Checks and rebuilds the rows of the list index (content/manifests/list-rows.ts), while others write.

import { IoError, ok } from "@sampan/env";
import type { Key, Range, Reader, Snapshot, Store, Transaction } from "@sampan/kv/txn";
import type { RepositoryName } from "@sampan/oci/model";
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
} from "../../../content/manifests/list-rows.ts";
import type { ManifestOf } from "../../../content/manifests/manifest-records.ts";
import { readListed } from "../../../content/manifests/push-times.ts";
import { textSegment } from "../../../meta/key-segments.ts";
import {
  keyPrefixes,
  manifestKey,
  manifestsRange,
  pushTimeKey,
  pushTimesRange,
  readFeatureKey,
  readKey,
  under,
} from "../../../meta/keys.ts";
import { runTransaction } from "../../../meta/outcome.ts";
import { scanPages } from "../../../meta/scan-pages.ts";
import { snapshotPerRead, withSnapshot } from "../../../meta/snapshot.ts";
import { manifestPullKey } from "../../pulls/pull-keys.store.ts";
import { type ArtifactScope, manifestIn } from "../artifact-scan.store.ts";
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
  manifests: readonly ManifestOf[],
  checked: readonly Order[],
): Promise<Found[]> {
  const found = (await readMarked(reader, manifests)).filter((each) => each !== null);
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
  return (await findLacking(reader, manifests, ["size"])).filter(({ mark }) => isIndexed(mark));
}

/** Writes the missing rows of a repository, and deletes the surplus ones. Pauses after each step. */
export async function repairRows(
  store: Store,
  repository: RepositoryName,
  pause: () => Promise<void>,
): Promise<void> {
  async function eachStep(
    range: Range,
    step: (transaction: Transaction, keys: readonly Key[]) => Promise<void>,
  ): Promise<void> {
    const options = { limit: rowsPerStep, keysOnly: true };
    for await (const entries of scanPages(snapshotPerRead(store), range, options)) {
      const keys = entries.map(({ key }) => key);
      const done = await runTransaction(store, async (each) => ok(await step(each, keys)));
      if (!done.ok) throw new IoError("busy", `the commit was not confirmed for ${repository}`);
      await pause();
    }
  }

  await eachStep(manifestsRange(repository, null), async (transaction, keys) => {
    const manifests = keys.map((key) => manifestIn(readKey(key)));
    const lacking = await findLacking(transaction, manifests, orders);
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
}
