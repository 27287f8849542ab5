// Merges one page of the tags or referrers of several repositories, under the name that the client used.

import { assert } from "@sampan/env";
import { mediaTypes } from "@sampan/oci/model";
import {
  type Call,
  failureReply,
  getReferrers,
  getTags,
  jsonReply,
  nextLink,
  pageEntriesMax,
  pageReferrersMax,
  parsePage,
  queryOf,
  type Reply,
  type RepositoryRoute,
} from "../../content/index.ts";

type Entry = string | { readonly digest: string };

const keyOf = (entry: Entry) => (typeof entry === "string" ? entry : entry.digest);

export function isList({ handle }: RepositoryRoute): boolean {
  return handle === getTags || handle === getReferrers;
}

/** Returns null for the tags of a name that no repository has. */
export function mergeLists(
  route: RepositoryRoute,
  call: Call,
  replies: readonly Reply[],
): Reply | null {
  const pages = replies.filter(({ status }) => status !== 404);
  const failure = pages.find(({ status }) => status !== 200);
  if (failure !== undefined) return failure;
  const query = queryOf(call.request);
  if (route.handle === getReferrers) {
    const { entries: manifests, headers } = mergePages(call, pages, "manifests", pageReferrersMax);
    if (query.get("artifactType")) headers.push("OCI-Filters-Applied", "artifactType");
    const mediaType = mediaTypes.ociIndex;
    return jsonReply(
      200,
      JSON.stringify({ schemaVersion: 2, mediaType, manifests }),
      headers,
      mediaType,
    );
  }
  const page = parsePage(query, pageEntriesMax);
  if (!page.ok) return failureReply(page.error);
  if (pages.length === 0) return null;
  const { entries: tags, headers } = mergePages(call, pages, "tags", page.value.limit);
  return jsonReply(200, JSON.stringify({ name: call.repository, tags }), headers);
}

function mergePages(
  { request }: Call,
  pages: readonly Reply[],
  field: "tags" | "manifests",
  limit: number,
) {
  const byKey = new Map<string, Entry>();
  /** The last key of each list that continues. Later keys of other lists belong to the next page. */
  const ends: string[] = [];
  for (const { body, headers } of pages) {
    assert(body?.type === "bytes", "a list is built in memory");
    const entries: Entry[] = JSON.parse(new TextDecoder().decode(body.bytes))[field];
    for (const entry of entries) byKey.set(keyOf(entry), entry);
    if (headers.includes("Link")) ends.push(...entries.slice(-1).map(keyOf));
  }
  const keys = [...byKey.keys()]
    .filter((key) => ends.every((end) => key <= end))
    .sort()
    .slice(0, limit);
  const last = ends.length > 0 || keys.length < byKey.size ? keys.at(-1) : undefined;
  return {
    entries: keys.map((key) => byKey.get(key)),
    headers:
      last === undefined
        ? []
        : nextLink(request.path, { ...Object.fromEntries(queryOf(request)), last }),
  };
}
