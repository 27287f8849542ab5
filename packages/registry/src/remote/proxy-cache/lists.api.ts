// The tag and referrers lists of a proxy cache project: the upstream's entries merged with the stored
// ones. If the upstream does not answer, the stored entries are served.

import { mediaTypes, parseDigest } from "@sampan/oci/model";
import { withSnapshot } from "../../base/index.ts";
import {
  type Call,
  type DistributionContext,
  getReferrers,
  getTags,
  indexOf,
  jsonReply,
  listReferrers,
  listTags,
  nextLink,
  pageEntriesMax,
  pageReferrersMax,
  parsePage,
  queryOf,
  type Referrer,
  type Reply,
} from "../../content/index.ts";
import { fetchFailureReply } from "./failure.api.ts";
import type { CachedRepository, Tasks } from "./upstream.ts";

export interface ListRequest {
  readonly context: DistributionContext;
  readonly call: Call;
  readonly repository: CachedRepository;
}

/** The time for all pages of an upstream list. */
const listTimeoutMs = 10_000;

export async function getMergedTags(tasks: Tasks, request: ListRequest): Promise<Reply> {
  const { context, call, repository } = request;
  const page = parsePage(queryOf(call.request), pageEntriesMax);
  if (!page.ok) return getTags(context, call);
  const upstream = await tasks.run(listTimeoutMs, async (signal) =>
    (await repository.upstream(signal)).listTags({ signal }),
  );
  if (!upstream.ok) {
    const stored = await getTags(context, call);
    const failure = fetchFailureReply(upstream.error, "manifest-unknown");
    // A 404 would tell a mirror in front of this one that the upstream lacks the repository.
    return stored.status === 404 && failure.upstreamFailure === "outage" ? failure : stored;
  }
  const { after, limit } = page.value;
  const stored = await withSnapshot(context.store, (reader) =>
    listTags(reader, repository.name, page.value),
  );
  const storedTags = JSON.parse(stored?.json ?? "[]") as string[];
  const all = [...new Set([...storedTags, ...upstream.value])]
    .filter((tag) => after === null || tag > after)
    .sort();
  const tags = all.slice(0, limit);
  const last = all.length > limit || stored?.more === true ? tags.at(-1) : undefined;
  const link = last === undefined ? [] : nextLink(call.request.path, { n: String(limit), last });
  return jsonReply(200, JSON.stringify({ name: repository.name, tags }), link);
}

export async function getMergedReferrers(tasks: Tasks, request: ListRequest): Promise<Reply> {
  const { context, call, repository } = request;
  const query = queryOf(call.request);
  const subject = parseDigest(call.argument);
  const last = query.has("last") ? parseDigest(query.get("last") ?? "") : null;
  if (!subject.ok || last?.ok === false) return getReferrers(context, call);
  const upstream = await tasks.run(listTimeoutMs, async (signal) =>
    (await repository.upstream(signal)).listReferrers(subject.value, { signal }),
  );
  if (!upstream.ok) return getReferrers(context, call);
  const artifactType = query.get("artifactType") || null;
  const after = last?.value ?? null;
  const stored = await withSnapshot(context.store, (reader) =>
    listReferrers(
      reader,
      { repository: repository.name, subject: subject.value },
      { artifactType, after, limit: pageReferrersMax },
    ),
  );
  // If the stored list continues, later upstream entries belong to the next page.
  const until = stored.more ? stored.referrers.at(-1)?.digest : undefined;
  const byDigest = new Map<string, Referrer>();
  for (const referrer of [...upstream.value.descriptors, ...stored.referrers]) {
    const { digest } = referrer;
    if ((after !== null && digest <= after) || (until !== undefined && digest > until)) continue;
    if (artifactType === null || referrer.artifactType === artifactType) {
      byDigest.set(digest, referrer);
    }
  }
  const all = [...byDigest.values()].sort((a, b) => (a.digest < b.digest ? -1 : 1));
  const referrers = all.slice(0, pageReferrersMax);
  const headers = artifactType === null ? [] : ["OCI-Filters-Applied", "artifactType"];
  const end = stored.more || all.length > referrers.length ? referrers.at(-1) : undefined;
  if (end !== undefined) {
    query.set("last", end.digest);
    headers.push(...nextLink(call.request.path, Object.fromEntries(query)));
  }
  return jsonReply(200, JSON.stringify(indexOf(referrers)), headers, mediaTypes.ociIndex);
}
