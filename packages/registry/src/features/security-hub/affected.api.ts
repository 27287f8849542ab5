// Lists the images that have one vulnerability, in the projects whose reports the caller may read.
//
// A request searches for a limited time, and its Link header continues after the last image that it
// searched. A page may therefore be short or empty although more follow, and there is no total.

import { parseDigest, parseRepositoryName } from "@sampan/oci/model";
import type { XStatic } from "typebox/schema";
import { visibleProjects } from "../../auth/visible-projects.ts";
import type { ManifestOf } from "../../content/manifests/manifest-records.ts";
import { projectOf } from "../../core/project-name.ts";
import { authorize } from "../../management/authorization.ts";
import { failed } from "../../management/failure.ts";
import type { ApiReply, ApiRequest, Context, Route } from "../../management/route.ts";
import { read } from "../../management/route.ts";
import { arrayOf } from "../../schema/api.ts";
import { vulnerabilityItemSchema } from "../../schema/security-hub.ts";
import type { Project } from "../projects/projects.store.ts";
import { findingsOf, scannedImages } from "./scanned-images.ts";
import type { Match } from "./search.ts";
import type { SecurityHubDeps } from "./security-hub.api.ts";
import { apiItemsWithTags } from "./vulnerability-item.api.ts";

const affectedQuery = {
  type: "object",
  required: ["cve_id", "page_size"],
  properties: {
    /** A CVE id or an alias such as a GHSA id, in any case. */
    cve_id: { type: "string", minLength: 1, maxLength: 255 },
    /** The name of the only project to search. */
    project: { type: "string", maxLength: 255 },
    /** A page ends with the image that fills it, so it may have more items than this. */
    page_size: { type: "integer", minimum: 1, maximum: 100, default: 100 },
    /** The cursor from the Link header. */
    after: { type: "string", maxLength: 512 },
  },
} as const;

const permission = "artifact-addition:read";
const searchMsMax = 2_000;

export const affectedRoutes: readonly Route<SecurityHubDeps>[] = [
  {
    operation: "sampanListAffectedImages",
    method: "GET",
    path: "/api/v2.0/security/affected",
    access: "user",
    schema: { query: affectedQuery, reply: arrayOf(vulnerabilityItemSchema) },
    handle: affected,
  },
];

async function affected(
  context: Context,
  { identity, query, url }: ApiRequest<unknown, XStatic<typeof affectedQuery>>,
  { source, limit }: SecurityHubDeps,
): Promise<ApiReply> {
  const after = query.after === undefined ? null : parseCursor(query.after);
  if (query.after !== undefined && after === null) {
    return failed("bad-request", "invalid after: use the value from the Link header");
  }
  let projects: readonly Project[];
  if (query.project === undefined) {
    projects = await read(context, (reader) => visibleProjects(reader, identity, [permission]));
  } else {
    const asked = { identity, project: query.project, isName: true };
    const allowed = await authorize(context, { project: permission }, asked);
    if (!allowed.ok) return allowed.error;
    projects = allowed.value === null ? [] : [allowed.value];
  }
  const firstProject = after === null ? "" : (projectOf(after.repository) ?? "");
  const remaining = projects.filter(({ name }) => name >= firstProject);
  const id = query.cve_id.trim().toLowerCase();
  const isId = (name: string) => name.toLowerCase() === id;

  return limit.run(async (signal) => {
    const { clock } = context.env;
    const deadlineMs = clock.monotonic() + searchMsMax;
    const matches: Match[] = [];
    const respond = async (last: ManifestOf | null): Promise<ApiReply> => ({
      status: 200,
      headers: last === null ? {} : { Link: nextLink(url, last) },
      body: await read(context, (reader) => apiItemsWithTags(reader, matches)),
    });
    for (const project of remaining) {
      const start = project.name === firstProject ? after : null;
      for await (const image of scannedImages(source, project.name, start)) {
        signal.throwIfAborted();
        const findings =
          image.scan.result.summary.total === 0 ? [] : await findingsOf(source, image);
        for (const finding of findings) {
          if (!isId(finding.id) && !finding.aliases.some(isId)) continue;
          matches.push({ image, projectId: project.id, finding });
        }
        const isFull = matches.length >= query.page_size;
        if (isFull || clock.monotonic() >= deadlineMs) return respond(image);
      }
    }
    return respond(null);
  });
}

function parseCursor(text: string): ManifestOf | null {
  const [name = "", reference = ""] = text.split("@", 2);
  const repository = parseRepositoryName(name);
  const digest = parseDigest(reference);
  return repository.ok && digest.ok ? { repository: repository.value, digest: digest.value } : null;
}

function nextLink(url: string, { repository, digest }: ManifestOf): string {
  const [path = "", query = ""] = url.split("?", 2);
  const parameters = new URLSearchParams(query);
  parameters.set("after", `${repository}@${digest}`);
  return `<${path}?${parameters.toString()}>; rel="next"`;
}
