// Lists the images that have one vulnerability, in the projects whose reports the caller may read.

import type { XStatic } from "typebox/schema";
import { type ApiRequest, type Context, type ListReply, read, route } from "../../access/index.ts";
import { type ApiVulnerabilityItem, arrayOf, vulnerabilityItemSchema } from "../../base/index.ts";
import type { ManifestOf } from "../../content/index.ts";
import type { CurrentImage } from "./excerpt-cache.ts";
import { findingFilter } from "./excerpts.ts";
import {
  nextPageHeaders,
  pagedSearchParameters,
  remainingProjects,
  searchMsMax,
} from "./paged-search.api.ts";
import { findingsOf, scannedImages, sourceFor } from "./scanned-images.ts";
import type { Match } from "./search.ts";
import type { SecurityHubDeps } from "./security-hub.api.ts";
import { withUnscannedCopies } from "./unscanned-copies.ts";
import { apiItems } from "./vulnerability-item.api.ts";

const affectedQuery = {
  type: "object",
  required: ["cve_id", "page_size"],
  properties: {
    /** A CVE id or an alias such as a GHSA id, in any case. */
    cve_id: { type: "string", minLength: 1, maxLength: 255 },
    ...pagedSearchParameters,
  },
} as const;

export const affectedRoutes = [
  route({
    operation: "sampanListAffectedImages",
    method: "GET",
    path: "/api/v2.0/security/affected",
    access: "user",
    schema: { query: affectedQuery, reply: arrayOf(vulnerabilityItemSchema) },
    handle: affected,
  }),
];

async function affected(
  context: Context,
  { identity, query, url }: ApiRequest<unknown, XStatic<typeof affectedQuery>>,
  { source: all, limit }: SecurityHubDeps,
): Promise<ListReply<ApiVulnerabilityItem>> {
  const projects = await remainingProjects(context, identity, query);
  if (!projects.ok) return projects.error;
  const { after: _, ...fromStart } = query;
  const covered = query.after ? await remainingProjects(context, identity, fromStart) : projects;
  if (!covered.ok) return covered.error;
  const id = query.cve_id.trim().toLowerCase();
  const isId = (name: string) => name.toLowerCase() === id;
  const select = findingFilter((finding) => isId(finding.id) || finding.aliases.some(isId));

  return limit.run(async (signal) => {
    const source = await sourceFor(all, query, signal);
    const { clock } = context.env;
    const deadlineMs = clock.monotonic() + searchMsMax;
    const matches: Match[] = [];
    const findingsIn = async (image: CurrentImage) =>
      image.scan.result.summary.total === 0 ? [] : select(await findingsOf(source, image)).flat();
    const search = {
      source,
      projects: covered.value.map((it) => it.project),
      isAffected: async (image: CurrentImage) => (await findingsIn(image)).length > 0,
    };
    const respond = async (last: ManifestOf | null): Promise<ListReply<ApiVulnerabilityItem>> => ({
      status: 200,
      headers: nextPageHeaders(url, last),
      body: await read(context, async (reader) => {
        const found = await withUnscannedCopies(reader, search, matches);
        const items = await apiItems(reader, identity, found, { withTags: true });
        return items.map((item, at) => {
          const scanned_in = found[at]?.scannedIn;
          return scanned_in ? { ...item, scanned_in } : item;
        });
      }),
    });
    for (const { project, after } of projects.value) {
      for await (const image of scannedImages(source, project.name, after)) {
        signal.throwIfAborted();
        if (!project.repositories.has(image.repository)) continue;
        for (const finding of await findingsIn(image))
          matches.push({ image, projectId: project.id, finding });
        const isFull = matches.length >= query.page_size;
        if (isFull || clock.monotonic() >= deadlineMs) return respond(image);
      }
    }
    return respond(null);
  });
}
