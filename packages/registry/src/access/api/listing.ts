// Lists of any length. The store holds each list in one order, in which it finds any page directly,
// forwards or backwards, and it can search one field for a substring. A list may have indexes for more.
// Every other sort or filter scans it in batches and retains a bounded number of items (sorted-page.ts).

import type { Result } from "@sampan/env";
import { err, ok } from "@sampan/env";
import { failed } from "./failure.ts";
import type { Condition, Filtered, SortFields, SortKey } from "./filter.ts";
import { comparatorOf, matcherOf, parseFilter, parseSortKeys } from "./filter.ts";
import { type PageQuery, windowOf } from "./paging.ts";
import type { ApiReply } from "./route.ts";
import { type Page, sortedPage } from "./sorted-page.ts";

export type { Page };

/** The number of items that a scan reads at once. */
export const scanBatch = 1_000;

/** A request for a page in the store's order. */
export interface StorePage {
  /** Selects the items whose searched field contains this, in the same case. Null selects all. */
  readonly part: string | null;
  readonly skip: number;
  /** 0 to 10,000. */
  readonly limit: number;
}

export interface Listing<Item> {
  /** The store's order, as `sort` names it: `name`, `-push_time`. */
  readonly order: string;
  /** The field that the store can search, if any. */
  readonly searched: string | null;
  /** The searched field never has capitals, so the store can also search it ignoring case. */
  readonly isLowerCase?: true;
  readonly sorts: SortFields<Item>;
  /** The other fields that `q` may name. */
  readonly fields: readonly string[];
  /** The fields whose conditions `scan` applies itself. */
  readonly filteredByScan?: readonly string[];
  /** Returns, for each item, at least the fields that the conditions name. */
  filtered(
    items: readonly Item[],
    conditions: readonly Condition[],
  ): readonly Filtered[] | Promise<readonly Filtered[]>;
  page(page: StorePage): Promise<Page<Item>>;
  /** Returns the page that a scan would, or null if no index can. */
  indexed?(request: IndexRequest): Promise<Page<Item> | null>;
  /**
   * Yields batches that include every matching item once, in a repeatable order. Without this, a scan
   * calls `page` repeatedly.
   */
  scan?(request: ScanRequest): AsyncIterable<readonly Item[]>;
}

export interface IndexRequest extends Omit<StorePage, "part"> {
  readonly conditions: readonly Condition[];
  readonly keys: readonly SortKey[];
}

export interface ScanRequest {
  readonly part: string | null;
  readonly conditions: readonly Condition[];
  /** The fields that the request sorts or filters by. */
  readonly fields: ReadonlySet<string>;
}

/**
 * Returns the requested page, or the response to an invalid query. `others` are conditions from
 * parameters other than `q`.
 */
export async function listed<Item>(
  listing: Listing<Item>,
  query: Pick<PageQuery, "page" | "page_size" | "q" | "sort">,
  others: readonly Condition[] = [],
): Promise<Result<Page<Item>, ApiReply>> {
  const { order, searched, sorts } = listing;
  const filter = parseFilter(query.q, [
    ...(searched === null ? [] : [searched]),
    ...listing.fields,
  ]);
  if (!filter.ok) return err(failed("bad-request", filter.error));
  const conditions = [...filter.value, ...others];
  const keys = parseSortKeys(query.sort, Object.keys(sorts));
  const sort = keys.map((key) => (key.descending ? "-" : "") + key.field).join(",") || order;
  const part = partOf(listing, conditions);
  const page = { part, ...windowOf(query) };

  const isSearchOnly = conditions.length === 1 && conditions[0]?.type === "has" && part !== null;
  if (conditions.length === 0 || isSearchOnly) {
    if (sort === order) return ok(await listing.page(page));
    if (sort === reversed(order)) return ok(await pageFromEnd(listing, page));
  }
  const indexed = await listing.indexed?.({ conditions, keys, skip: page.skip, limit: page.limit });
  if (indexed) return ok(indexed);
  const fields = new Set([...conditions, ...keys].map(({ field }) => field));
  const scan = () => scanMatching(listing, { part, conditions, fields });
  return ok(await sortedPage(scan, comparatorOf(`${sort},${order}`, sorts), page));
}

/** Yields the items that match the conditions, in batches. */
export async function* scanMatching<Item>(
  listing: Listing<Item>,
  request: ScanRequest,
): AsyncGenerator<readonly Item[]> {
  const conditions = request.conditions.filter(
    ({ field }) => listing.filteredByScan?.includes(field) !== true,
  );
  const isMatch = matcherOf(conditions);
  for await (const items of listing.scan?.(request) ?? batchesOf(listing, request.part)) {
    const fields = conditions.length === 0 ? [] : await listing.filtered(items, conditions);
    yield items.filter((_, index) => isMatch(fields[index] ?? {}));
  }
}

/** Yields the whole list by calling `page` with a growing offset. */
export async function* batchesOf<Item>(
  listing: Listing<Item>,
  part: string | null,
): AsyncGenerator<readonly Item[]> {
  for (let skip = 0; ; skip += scanBatch) {
    const { items, total } = await listing.page({ part, skip, limit: scanBatch });
    yield items;
    if (skip + scanBatch >= total) return;
  }
}

/** Implements `Listing.page` for a list that is already in memory and in order. */
export function pageOfList<Item>(
  items: readonly Item[],
  { part, skip, limit }: StorePage,
  searched: (item: Item) => string,
): Page<Item> {
  const found = part === null ? items : items.filter((item) => searched(item).includes(part));
  return { items: found.slice(skip, skip + limit), total: found.length };
}

/** Returns a substring that the searched field of every matching item contains, if there is one. */
function partOf<Item>(listing: Listing<Item>, conditions: readonly Condition[]): string | null {
  for (const condition of conditions) {
    if (condition.field !== listing.searched) continue;
    if (condition.type === "is") return condition.value;
    if (condition.type !== "has") continue;
    const part = condition.value.toLowerCase();
    if (listing.isLowerCase === true || part === part.toUpperCase()) return part;
  }
  return null;
}

const reversed = (order: string) => (order.startsWith("-") ? order.slice(1) : `-${order}`);

async function pageFromEnd<Item>(
  listing: Listing<Item>,
  { part, skip, limit }: StorePage,
): Promise<Page<Item>> {
  const { total } = await listing.page({ part, skip: 0, limit: 0 });
  const end = Math.max(0, total - skip);
  const start = Math.max(0, end - limit);
  const { items } = await listing.page({ part, skip: start, limit: end - start });
  return { items: items.toReversed(), total };
}
