// Searches the audit log with a cursor, so that a page costs the same at any depth.

import type { ApiEvent } from "@sampan/registry/schema";
import { request } from "../../api/client.ts";
import type { Page } from "../../api/queries.ts";
import { contains, type ListState, pageSize } from "../../components/list-state.ts";

export interface AuditPage extends Page<ApiEvent> {
  /** Where the next page starts, or null at the end of the log. */
  readonly before: string | null;
}

/** The registry compares about 2,000 entries with a text filter in one request. */
const requestsMax = 25;

/** Builds the API's `q` from the filters in the URL. The exact ones use the log's index. */
export function auditFilter(list: ListState): string {
  const exact = (field: string, value: string): string => {
    const text = value.replaceAll(",", "").trim();
    return text && `${field}__exact=${encodeURIComponent(text)}`;
  };
  const time = (operator: string, value: string): string =>
    Number.isNaN(Date.parse(value)) ? "" : `op_time__${operator}=${new Date(value).toISOString()}`;
  return [
    contains("resource", list.search),
    exact("username", list.get("user")),
    exact("operation", list.get("operation")),
    exact("resource_type", list.get("type")),
    time("gte", list.get("from")),
    time("lte", list.get("to")),
  ]
    .filter(Boolean)
    .join(",");
}

/** Without a project, it is the log of the whole system. */
export function auditPath(project: string | number | undefined) {
  return project === undefined ? "/auditlog-exts" : "/projects/:project/auditlog-exts";
}

/** Follows the registry's links until the page is full, the log ends or `requestsMax` is reached. */
export async function searchAuditLog(
  project: string | undefined,
  { q, start, signal }: { q: string; start: string | null; signal: AbortSignal },
): Promise<AuditPage> {
  const rows: ApiEvent[] = [];
  let before = start;
  for (let count = 0; count < requestsMax && rows.length < pageSize; count += 1) {
    const query = { q, before, page: 1, page_size: pageSize - rows.length };
    const response = await request(`GET ${auditPath(project)}`, {
      params: { project: project ?? "" },
      query,
      signal,
    });
    rows.push(...(await response.json()));
    before =
      /[?&]before=(\d+)[^>]*>; rel="next"/.exec(response.headers.get("Link") ?? "")?.[1] ?? null;
    if (before === null) break;
  }
  return { rows, total: rows.length, before };
}
