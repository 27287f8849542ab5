// Changes the allowlist of the system or of a project.

import { type ApiAllowlistChange, type ApiProject, projectSetting } from "@sampan/registry/schema";
import { send } from "../../../api/client.ts";

export function usesSystemAllowlist(project: ApiProject): boolean {
  return projectSetting(project.metadata, "reuse_sys_cve_allowlist");
}

/** The project then uses its own list, or the system's if `change` is null. */
export async function changeProjectAllowlist(
  project: ApiProject,
  change: ApiAllowlistChange | null,
): Promise<void> {
  const params = { project: project.name };
  if (change !== null)
    await send("PATCH /projects/:project/CVEAllowlist", { params, body: change });
  if (usesSystemAllowlist(project) === (change === null)) return;
  const metadata = { reuse_sys_cve_allowlist: String(change === null) };
  await send("PUT /projects/:project", { params, body: { metadata } });
}
