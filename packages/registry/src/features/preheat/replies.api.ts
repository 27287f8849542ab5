// The responses that the preheat routes share.

import type { Result } from "@sampan/env";
import { commitFailed, failed } from "../../management/failure.ts";
import { comparatorOf, matcherOf, parseFilter } from "../../management/filter.ts";
import { type PageQuery, pagedReply, pageOf, pageQuery } from "../../management/paging.ts";
import type { ApiReply, ApiRequest } from "../../management/route.ts";
import type { CommitFailure } from "../../meta/outcome.ts";
import type { PreheatFailure } from "./records.store.ts";

export const listQuery = { type: "object", properties: pageQuery } as const;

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

/** Filters and sorts by `fields`, and returns one page. Without `sort`, the order stays. */
export function listReply<Field extends string>(
  { query, url }: ApiRequest<unknown, PageQuery>,
  items: readonly Partial<Record<Field, string | number | boolean>>[],
  fields: readonly Field[],
): ApiReply {
  type Item = (typeof items)[number];
  const filter = parseFilter(query.q, fields);
  if (!filter.ok) return failed("bad-request", filter.error);
  const isWanted = matcherOf(filter.value);
  const found = items.filter((item) =>
    isWanted(Object.fromEntries(fields.map((field) => [field, item[field] ?? null]))),
  );
  const keyOf = (field: Field) => (item: Item) => {
    const value = item[field];
    return typeof value === "string" ? value : Number(value ?? 0);
  };
  found.sort(comparatorOf(query.sort, Object.fromEntries(fields.map((f) => [f, keyOf(f)]))));
  return pagedReply(url, query, { total: found.length, body: pageOf(found, query) });
}
