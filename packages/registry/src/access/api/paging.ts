// Pagination as in Harbor: `page` and `page_size` in the request, X-Total-Count and Link in the
// response.

import type { XStatic } from "typebox/schema";
import type { Encoded, ListReply } from "./route.ts";

/** The page size of a request for all items. If there are more, Link points to the next page. */
const wholeMax = 1_000;

/** No list has more pages; the store counts up to 2^32 entries. */
const pageMax = 4_000_000;

export const pageQuery = {
  page: { type: "integer", default: 1 },
  page_size: { type: "integer", maximum: 100, default: 10 },
  q: { type: "string", maxLength: 1024 },
  sort: { type: "string", maxLength: 255 },
} as const;

const pageSchema = {
  type: "object",
  required: ["page", "page_size"],
  properties: pageQuery,
} as const;

/** The query after the defaults have been applied. */
export type PageQuery = XStatic<typeof pageSchema>;

/** As in Harbor, a page below 1 is the first, and a page size below 1 requests all items. */
export function normalizePaging(query: unknown): unknown {
  if (typeof query !== "object" || query === null || !("page" in query)) return query;
  const page = Math.min(Math.max(Number(query.page), 1), pageMax);
  if (!("page_size" in query)) return { ...query, page };
  return { ...query, page, page_size: Number(query.page_size) > 0 ? query.page_size : wholeMax };
}

/** The most items of a list that are counted and sorted. A longer list is truncated. */
export const listedMax = 100_000;

export function windowOf({ page, page_size }: PageQuery): { skip: number; limit: number } {
  return { skip: (page - 1) * page_size, limit: page_size };
}

export function pageOf<Item>(items: readonly Item[], query: PageQuery): readonly Item[] {
  const { skip, limit } = windowOf(query);
  return items.slice(skip, skip + limit);
}

/** `body` is the page of a list that is `total` long. */
export function pagedReply<Item = never>(
  url: string,
  query: PageQuery,
  list: {
    readonly total: number;
    /** The items, or their JSON array. */
    readonly body: NoInfer<readonly Item[] | Encoded<readonly Item[]>>;
    /** The event before which the next page starts, so that a search continues there. */
    readonly next?: number;
  },
): ListReply<Item> {
  const isMore = query.page * query.page_size < list.total;
  const links = [
    ...(query.page > 1 ? [linkTo(url, { page: query.page - 1 }, "prev")] : []),
    ...(isMore ? [linkTo(url, { page: query.page + 1, before: list.next }, "next")] : []),
  ];
  const total = { "X-Total-Count": String(list.total) };
  const headers = links.length === 0 ? total : { ...total, Link: links.join(" , ") };
  return { status: 200, headers, body: list.body };
}

function linkTo(
  url: string,
  position: { readonly page: number; readonly before?: number | undefined },
  relation: "prev" | "next",
): string {
  const [path = "", query = ""] = url.split("?", 2);
  const parameters = new URLSearchParams(query);
  parameters.set("page", String(position.page));
  if (position.before === undefined) parameters.delete("before");
  else parameters.set("before", String(position.before));
  return `<${path}?${parameters.toString()}>; rel="${relation}"`;
}
