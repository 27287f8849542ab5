// Changes the allowlist of the system or of a project.

import { type ApiAllowlistChange, type ApiProject, projectSetting } from "@sampan/registry/schema";
import { path, request } from "../../../api/client.ts";

export const systemTarget = "/system/CVEAllowlist";

export function usesSystemAllowlist(project: ApiProject): boolean {
  return projectSetting(project.metadata, "reuse_sys_cve_allowlist");
}

/** The project then uses its own list, or the system's if `change` is null. */
export async function changeProjectAllowlist(
  project: ApiProject,
  change: ApiAllowlistChange | null,
): Promise<void> {
  const target = path`/projects/${project.name}`;
  if (change !== null) await request("PATCH", `${target}/CVEAllowlist`, { body: change });
  if (usesSystemAllowlist(project) === (change === null)) return;
  const metadata = { reuse_sys_cve_allowlist: String(change === null) };
  await request("PUT", target, { body: { metadata } });
}
