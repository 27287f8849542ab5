// The responses that the preheat routes share.

import { err, ok, type Result } from "@sampan/env";
import {
  type ApiReply,
  type ApiRequest,
  commitFailed,
  comparatorOf,
  failed,
  type ListReply,
  matcherOf,
  type Page,
  type PageQuery,
  pagedReply,
  pageOf,
  pageQuery,
  parseFilter,
} from "../../access/index.ts";
import type { CommitFailure } from "../../base/index.ts";
import type { PreheatFailure } from "./records.store.ts";

export const listQuery = {
  type: "object",
  required: ["page", "page_size"],
  properties: pageQuery,
} as const;

/** Answers 200, or 201 if there is a location. */
export function replyTo(
  outcome: Result<unknown, PreheatFailure | CommitFailure>,
  location?: string,
): ApiReply {
  if (!outcome.ok) {
    const { error } = outcome;
    return "message" in error ? failed(error.code, error.message) : commitFailed(error);
  }
  if (location === undefined) return { status: 200, body: null };
  return { status: 201, headers: { Location: location }, body: null };
}

type Fields<Field extends string> = Partial<Record<Field, string | number | boolean>>;

export function listReply<Field extends string, Item extends Fields<Field>>(
  { query, url }: ApiRequest<unknown, PageQuery>,
  items: readonly Item[],
  fields: readonly Field[],
): ListReply<Item> {
  const page = selectPage(query, items, fields);
  if (!page.ok) return page.error;
  return pagedReply(url, query, { total: page.value.total, body: page.value.items });
}

/** Filters and sorts by `fields`, and returns one page. Without `sort`, the order stays. */
export function selectPage<Field extends string, Item extends Fields<Field>>(
  query: PageQuery,
  items: readonly Item[],
  fields: readonly Field[],
): Result<Page<Item>, ApiReply> {
  const filter = parseFilter(query.q, fields);
  if (!filter.ok) return err(failed("bad-request", filter.error));
  const isWanted = matcherOf(filter.value);
  const found = items.filter((item: Fields<Field>) =>
    isWanted(Object.fromEntries(fields.map((field) => [field, item[field] ?? null]))),
  );
  const keyOf = (field: Field) => (item: Fields<Field>) => {
    const value = item[field];
    return typeof value === "string" ? value : Number(value ?? 0);
  };
  found.sort(comparatorOf(query.sort, Object.fromEntries(fields.map((f) => [f, keyOf(f)]))));
  return ok({ items: pageOf(found, query), total: found.length });
}
