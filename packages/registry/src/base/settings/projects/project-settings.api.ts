// Parses the project settings in a request. Harbor's clients send every setting they support, most
// of them disabled.

import { err, ok, type Result } from "@sampan/env";
import type { ApiProjectRequest, ApiProjectUpdate } from "../../schema/index.ts";
import { findProjectSetting } from "../../schema/project-settings.ts";
import { readAllowlist } from "./allowlist.api.ts";
import { readMetadata } from "./project-metadata.api.ts";
import type { CveAllowlist, ProjectMetadata } from "./projects.store.ts";
import { filterChangeProblem } from "./repository-filter.ts";

/** Settings that the request omits are absent. */
export interface ProjectSettings {
  readonly public?: boolean;
  readonly internal?: boolean;
  readonly metadata: Readonly<Record<string, string>>;
  readonly cveAllowlist?: CveAllowlist;
}

/** `proxyMetadata` is the current metadata of a proxy cache project, and null for other projects. */
export function readSettings(
  body: ApiProjectRequest | ApiProjectUpdate,
  proxyMetadata: ProjectMetadata | null,
  retentionId?: string,
): Result<ProjectSettings, string> {
  const metadata: Record<string, string> = {};
  for (const [key, value] of Object.entries(body.metadata ?? {})) {
    const row = findProjectSetting(key);
    // Go clients send an empty string for an unset value. Only a text can be empty.
    if (value === null || (value === "" && row?.default !== "")) continue;
    // A client may send back the metadata that it has read.
    if (key === "retention_id" && value === retentionId) continue;
    // A newer client may send unknown keys, which are harmless unless they are enabled.
    if (row === undefined && value !== "true") continue;
    const parsed = readMetadata(key, value, proxyMetadata !== null);
    if (!parsed.ok) return parsed;
    if (parsed.value !== null) metadata[key] = parsed.value;
  }
  const problem = filterChangeProblem(proxyMetadata ?? {}, metadata);
  if (problem !== null) return err(problem);
  const { public: flag, internal, ...others } = metadata;
  const isPublic = flag === undefined ? body.public : flag === "true";
  if (isPublic && internal === "true") return err("a project cannot be both public and internal");
  return ok({
    ...(internal === undefined ? {} : { internal: internal === "true" }),
    ...(typeof isPublic === "boolean" ? { public: isPublic } : {}),
    metadata: others,
    ...(body.cve_allowlist ? { cveAllowlist: readAllowlist(body.cve_allowlist) } : {}),
  });
}
