// What the searches for a vulnerability and for a package share: the projects that the caller may
// search, and the cursor.
//
// A request searches for a limited time, and the next one continues after the last image that it
// searched. A page may therefore be short or empty although more follow, and there is no total.

import { err, ok, type Result } from "@sampan/env";
import { parseDigest, parseRepositoryName } from "@sampan/oci/model";
import {
  type ApiReply,
  authorize,
  type Context,
  failed,
  type Identity,
  type ReachableProject,
  reachableProjects,
  read,
} from "../../access/index.ts";
import { projectOf } from "../../base/index.ts";
import type { ManifestOf } from "../../content/index.ts";

export const pagedSearchParameters = {
  /** The name of the only project to search. */
  project: { type: "string", maxLength: 255 },
  /** Searches only the images that run. `GET /running/images` counts those that cannot be searched. */
  running: { type: "boolean" },
  /** A page ends with the image that fills it, so it may have more items than this. */
  page_size: { type: "integer", minimum: 1, maximum: 100, default: 100 },
  /** The cursor from the Link header. */
  after: { type: "string", maxLength: 512 },
} as const;

export const searchMsMax = 2_000;
const permission = "artifact-addition:read";

/**
 * Returns the projects that remain to be searched, each with the last image already searched. An image
 * outside a project's `repositories` must not be searched, nor become the cursor.
 */
export async function remainingProjects(
  context: Context,
  identity: Identity,
  query: { readonly project?: string; readonly after?: string },
): Promise<Result<{ project: ReachableProject; after: ManifestOf | null }[], ApiReply>> {
  const after = query.after === undefined ? null : parseCursor(query.after);
  if (query.after !== undefined && after === null) {
    return err(failed("bad-request", "invalid after: use the value from the Link header"));
  }
  let projects: readonly ReachableProject[];
  if (query.project === undefined) {
    projects = await read(context, (reader) => reachableProjects(reader, identity, [permission]));
  } else {
    const asked = { identity, project: query.project, isName: true };
    const allowed = await authorize(context, { project: permission, filtered: true }, asked);
    if (!allowed.ok) return allowed;
    projects = allowed.value === null ? [] : [allowed.value];
  }
  const first = after === null ? "" : (projectOf(after.repository) ?? "");
  return ok(
    projects
      .filter(({ name }) => name >= first)
      .map((project) => ({ project, after: project.name === first ? after : null })),
  );
}

function parseCursor(text: string): ManifestOf | null {
  const [name = "", reference = ""] = text.split("@", 2);
  const repository = parseRepositoryName(name);
  const digest = parseDigest(reference);
  return repository.ok && digest.ok ? { repository: repository.value, digest: digest.value } : null;
}

/** `last` is null if the search is complete. */
export function nextPageHeaders(url: string, last: ManifestOf | null): Record<string, string> {
  if (last === null) return {};
  const parameters = new URL(url, "http://host").searchParams;
  parameters.set("after", `${last.repository}@${last.digest}`);
  return { Link: `<${url.split("?", 1)[0]}?${parameters.toString()}>; rel="next"` };
}
