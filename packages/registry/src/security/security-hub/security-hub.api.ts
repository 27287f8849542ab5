// Harbor's security summary and vulnerability search, which cover all projects.

import type { Snapshot } from "@sampan/kv/txn";
import type { XStatic } from "typebox/schema";
import {
  type ApiReply,
  type ApiRequest,
  type Context,
  failed,
  type Identity,
  type ListReply,
  pagedReply,
  pageQuery,
  read,
  reply,
  route,
} from "../../access/index.ts";
import {
  type ApiSecuritySummary,
  type ApiVulnerabilityItem,
  arrayOf,
  findProject,
  projectOf,
  securitySummarySchema,
  vulnerabilityItemSchema,
} from "../../base/index.ts";
import { countGenerated, manifestLinks, readRunning } from "../../content/index.ts";
import type { ScannedImage } from "../scanning/scan-services.ts";
import { countRunning } from "./running-images.ts";
import { type ScanSource, sourceFor } from "./scanned-images.ts";
import { pageByScore } from "./score-page.ts";
import { searchFindings } from "./search.ts";
import type { SearchLimit } from "./search-limit.api.ts";
import { parseSearch } from "./search-query.api.ts";
import { countOf, summarizeAll } from "./summary.ts";
import { apiItems } from "./vulnerability-item.api.ts";

export interface SecurityHubDeps {
  readonly source: ScanSource;
  readonly limit: SearchLimit;
}

const off = { type: "boolean", default: false } as const;

/** Not in Harbor. Covers only the images that run. */
const running = { type: "boolean" } as const;

const summaryQuery = {
  type: "object",
  required: ["with_dangerous_cve", "with_dangerous_artifact"],
  properties: { with_dangerous_cve: off, with_dangerous_artifact: off, running },
} as const;

const searchQuery = {
  type: "object",
  required: ["page", "page_size", "tune_count", "with_tag"],
  properties: {
    page: pageQuery.page,
    page_size: pageQuery.page_size,
    q: pageQuery.q,
    tune_count: off,
    with_tag: off,
    running,
  },
} as const;

/** With `tune_count`, Harbor reports a total above this as -1. */
const tunedCountMax = 1_000;

export const securityHubRoutes = [
  route({
    operation: "getSecuritySummary",
    method: "GET",
    path: "/api/v2.0/security/summary",
    access: { system: "security-hub:read" },
    schema: { query: summaryQuery, reply: securitySummarySchema },
    handle: summary,
  }),
  route({
    operation: "ListVulnerabilities",
    method: "GET",
    path: "/api/v2.0/security/vul",
    access: { system: "security-hub:list" },
    schema: { query: searchQuery, reply: arrayOf(vulnerabilityItemSchema) },
    handle: search,
  }),
];

function summary(
  context: Context,
  { query, identity }: ApiRequest<unknown, XStatic<typeof summaryQuery>>,
  { source: stored, limit }: SecurityHubDeps,
): Promise<ApiReply<ApiSecuritySummary>> {
  return limit.run(async (signal) => {
    const source = await sourceFor(stored, query, signal);
    const all = await summarizeAll(source, query.with_dangerous_cve, signal);
    const totals = await (query.running === true
      ? countRunning(source, context.env.clock.now(), signal)
      : read(context, countStored));
    const count = (severity: string) => all.counts[severity] ?? 0;
    const body: ApiSecuritySummary = {
      critical_cnt: count("Critical"),
      high_cnt: count("High"),
      medium_cnt: count("Medium"),
      low_cnt: count("Low"),
      none_cnt: count("None") + count("Negligible"),
      unknown_cnt: count("Unknown"),
      total_vuls: all.total,
      fixable_cnt: all.fixable,
      scanned_cnt: all.scanned,
      not_covered_cnt: all.notCovered,
      ...totals,
    };
    if (query.with_dangerous_cve) body.dangerous_cves = [...all.cves];
    if (query.with_dangerous_artifact) {
      body.dangerous_artifacts = await Promise.all(
        all.images.map((image) => dangerousArtifact(context, identity, image)),
      );
    }
    return reply(200, body);
  });
}

async function countStored(reader: Snapshot): Promise<{ total_artifact: number }> {
  const [manifests, copies] = await Promise.all([
    reader.count(manifestLinks.range(), { skip: 0, limit: 0 }),
    countGenerated(reader),
  ]);
  return { total_artifact: Math.max(manifests.total - copies, 0) };
}

async function dangerousArtifact(context: Context, identity: Identity, image: ScannedImage) {
  const name = projectOf(image.repository);
  const project = name === null ? null : await read(context, (reader) => findProject(reader, name));
  const [where] = await read(context, (reader) => readRunning(reader, identity, [image]));
  return {
    project_id: project?.id ?? 0,
    repository_name: image.repository,
    digest: image.digest,
    critical_cnt: countOf(image, "Critical"),
    high_cnt: countOf(image, "High"),
    medium_cnt: countOf(image, "Medium"),
    ...(where && { running: where }),
  };
}

async function search(
  context: Context,
  { query, url, identity }: ApiRequest<unknown, XStatic<typeof searchQuery>>,
  { source: stored, limit }: SecurityHubDeps,
): Promise<ListReply<ApiVulnerabilityItem>> {
  const parsed = parseSearch(query.q);
  if (!parsed.ok) return failed("bad-request", parsed.error);
  return limit.run(async (signal) => {
    const page = { skip: (query.page - 1) * query.page_size, limit: query.page_size };
    const source = await sourceFor(stored, query, signal);
    const scan = () => searchFindings(source, parsed.value, signal);
    const { items, total } = await pageByScore(scan, page);
    const options = { withTags: query.with_tag };
    const body = await read(context, (reader) => apiItems(reader, identity, items, options));
    const paged = pagedReply<ApiVulnerabilityItem>(url, query, { total, body });
    if (!query.tune_count || total <= tunedCountMax) return paged;
    return { ...paged, headers: { ...paged.headers, "X-Total-Count": "-1" } };
  });
}
