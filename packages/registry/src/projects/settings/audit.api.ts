// What the audit log records about a change to a project.

import { type Audit, projectIn } from "../../access/index.ts";
import { apiAllowlist, findProject } from "../../base/index.ts";
import { apiMetadata } from "../lifecycle/project.api.ts";

export const projectAudit: Audit = {
  resource: "project",
  async state(reader, { request }) {
    const project = await findProject(reader, projectIn(request).name);
    if (project === null) return null;
    return {
      metadata: apiMetadata(project),
      cve_allowlist: apiAllowlist(project),
      registry_id: project.registryId,
      mirror_host: project.mirrorHost,
      // The readers of this project's log may not be allowed to see the names of the members.
      virtual_member_ids: project.virtualOf?.map(({ id }) => id),
    };
  },
};
