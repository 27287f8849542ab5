// Reads pages of artifacts from the rows that order them by one number: the push time, the size or the
// pull time. The rows are in descending order. Ties are in the same order in both directions, as in a scan.

import type { Key, Range, Snapshot } from "@sampan/kv/txn";
import { keyAfter } from "../../../base/index.ts";
import {
  type Order,
  orderRows,
  projectPushTimeRows,
  pushTimeRows,
  untaggedRows,
} from "../../manifests/list-rows.ts";
import type { PushTime } from "../../manifests/push-times.ts";
import type { ArtifactScope } from "../artifact-scan.store.ts";

export type OrderedField = Order | "push_time";

/** The artifacts whose field is from `min` to `max`. A project has only the order by push time. */
export interface Selection {
  readonly scope: ArtifactScope;
  readonly field: OrderedField;
  readonly min: number;
  readonly max: number;
  /** Selects only the artifacts without a tag. A repository has them in the order by push time. */
  readonly isUntagged?: boolean;
}

type Rows = Omit<Selection, "min" | "max">;

export interface OrderRow extends PushTime {
  readonly value: number;
}

function tableOf({ scope, field, isUntagged }: Rows) {
  if ("project" in scope) return projectPushTimeRows;
  if (isUntagged) return untaggedRows;
  return field === "push_time" ? pushTimeRows : orderRows[field];
}

function decodeRow(of: Rows, key: Key): OrderRow {
  const id: PushTime & { readonly value?: number } = tableOf(of).idOf(key);
  const { repository, digest, pushedMs, value = pushedMs } = id;
  return { repository, digest, pushedMs, value };
}

/** Without bounds it equals the whole range, whose count the store may have cached. */
function rangeOf(of: Selection): Range {
  const { scope, field, min, max } = of;
  const owner = "project" in scope ? { project: scope.project } : { repository: scope.repository };
  const at = (value: number) =>
    tableOf(of).range(field === "push_time" ? { ...owner, pushedMs: value } : { ...owner, value });
  const { start } = max === Number.MAX_SAFE_INTEGER ? tableOf(of).range(owner) : at(max);
  return { start, end: at(min).end };
}

export async function pageRows(
  reader: Snapshot,
  of: Selection,
  page: { readonly descending: boolean; readonly skip: number; readonly limit: number },
): Promise<{ readonly rows: OrderRow[]; readonly total: number }> {
  if (of.min > of.max) return { rows: [], total: 0 };
  const count = async (bounds: Partial<Selection>, skip: number, limit: number) => {
    const { total, keys } = await reader.count(rangeOf({ ...of, ...bounds }), { skip, limit });
    return { total, rows: keys.map((key) => decodeRow(of, key)) };
  };
  if (page.descending) return count({}, page.skip, page.limit);

  const { total } = await count({}, 0, 0);
  const end = total - page.skip;
  if (end <= 0) return { rows: [], total };
  const start = Math.max(0, end - page.limit);
  // These have the page's values, but the other end of the ties at both of its edges.
  const mirrored = (await count({}, start, end - start)).rows;
  const values = [...new Set(mirrored.map(({ value }) => value))].reverse();
  const rows: OrderRow[] = [];
  for (const [index, value] of values.entries()) {
    const group = mirrored.filter((row) => row.value === value);
    const ties = { ...of, min: value, max: value };
    if (index === 0 && page.skip > 0) {
      const lower = value === of.min ? 0 : (await count({ max: value - 1 }, 0, 0)).total;
      rows.push(...(await count(ties, page.skip - lower, group.length)).rows);
    } else if (index === 0 || index === values.length - 1) {
      const first = await reader.scan(rangeOf(ties), { limit: group.length, keysOnly: true });
      rows.push(...first.map(({ key }) => decodeRow(of, key)));
    } else rows.push(...group);
  }
  return { rows, total };
}

const batchMax = 1_000;

/** Passes over the untagged artifacts, newest first, until the page is full. `of` is by push time. */
export async function pageTaggedRows(
  reader: Snapshot,
  of: Selection,
  { skip, limit }: { readonly skip: number; readonly limit: number },
): Promise<{ readonly rows: OrderRow[]; readonly total: number }> {
  const none = { descending: true, skip: 0, limit: 0 };
  const [all, untagged] = await Promise.all([
    pageRows(reader, of, none),
    pageRows(reader, { ...of, isUntagged: true }, none),
  ]);
  const total = all.total - untagged.total;
  const end = Math.min(skip + limit, total);
  const rows: OrderRow[] = [];
  let { start } = rangeOf(of);
  for (let passed = 0, size = end; skip < end && passed < end; size *= 2) {
    const options = { limit: Math.min(size, batchMax), keysOnly: true };
    const entries = await reader.scan({ start, end: rangeOf(of).end }, options);
    const last = entries.at(-1);
    if (last === undefined) break;
    start = keyAfter(last.key);
    const batch = entries.map(({ key }) => decodeRow(of, key));
    const isUntagged = await untaggedRows.hasMany(reader, batch);
    const tagged = batch.filter((_, index) => !isUntagged[index]);
    rows.push(...tagged.slice(Math.max(0, skip - passed), end - passed));
    passed += tagged.length;
  }
  return { rows, total };
}
