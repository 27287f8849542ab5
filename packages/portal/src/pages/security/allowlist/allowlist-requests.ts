// Changes the allowlist of the system or of a project.

import {
  type ApiAllowlistChange,
  type ApiCveAllowlist,
  type ApiProject,
  allowlistEntriesOf,
  allowlistLine,
  projectSetting,
} from "@sampan/registry/schema";
import { send } from "../../../api/client.ts";
import { ifUnchanged } from "../../../api/records.ts";
import { dayOf } from "./allowlist-input.ts";

export function usesSystemAllowlist(project: ApiProject): boolean {
  return projectSetting(project.metadata, "reuse_sys_cve_allowlist");
}

/** Returns the values that the change replaces. Other users' changes to other entries stay. */
function replacedBy(change: ApiAllowlistChange | null, list: ApiCveAllowlist = {}) {
  const ids = new Set([
    ...(change?.add ?? []).map(({ cve_id }) => cve_id),
    ...(change?.remove ?? []),
  ]);
  return {
    entries: allowlistEntriesOf(list)
      .filter(({ id }) => ids.has(id))
      .map((entry) => ({ cve_id: allowlistLine(entry), reason: entry.reason })),
    expires_at: change?.expires_at === undefined ? null : dayOf(list.expires_at),
  };
}

export function changeSystemAllowlist(
  shown: ApiCveAllowlist | undefined,
  body: ApiAllowlistChange,
): Promise<unknown> {
  const part = (list: ApiCveAllowlist | undefined) => replacedBy(body, list);
  return ifUnchanged(
    "GET /system/CVEAllowlist",
    { shown: part(shown), part, isEdit: true },
    (headers) => send("PATCH /system/CVEAllowlist", { body, headers }),
  );
}

/** The project then uses its own list, or the system's if `change` is null. */
export function changeProjectAllowlist(
  shown: ApiProject,
  change: ApiAllowlistChange | null,
): Promise<void> {
  const params = { project: shown.name };
  const part = (project: ApiProject) => ({
    ...replacedBy(change, project.cve_allowlist),
    reuse_sys_cve_allowlist: usesSystemAllowlist(project),
  });
  const seen = { params, shown: part(shown), part, isEdit: true };
  return ifUnchanged("GET /projects/:project", seen, async (headers) => {
    if (change !== null)
      await send("PATCH /projects/:project/CVEAllowlist", { params, body: change, headers });
    if (usesSystemAllowlist(shown) === (change === null)) return;
    const metadata = { reuse_sys_cve_allowlist: String(change === null) };
    // The first request has changed the ETag.
    await send("PUT /projects/:project", {
      params,
      body: { metadata },
      headers: change ? {} : headers,
    });
  });
}
