// Reads what a pass needs to know about a project, from both registries.

import type { ApiLabel, ApiProject } from "@sampan/registry/schema";
import { find, list } from "../../api.ts";
import type { HarborLabel } from "./listing.ts";
import type { Run } from "./run.ts";
import { policyRemedy } from "./transfer.ts";

export interface Project {
  readonly name: string;
  readonly isInSampan: boolean;
  /** The sizes of artifacts repeat shared layers, so the project's storage limits their sum. */
  uncountedBytes: number;
  /** Returns the id that the label has in Sampan. */
  labelIdOf(label: HarborLabel): number | undefined;
}

interface HarborProject {
  readonly registry_id?: number;
  readonly repo_count?: number;
  readonly metadata?: Readonly<Record<string, string>>;
}

const pullPolicies = ["enable_content_trust", "enable_content_trust_cosign", "prevent_vul"];

/** Leaves out the projects that have no content to copy. */
export async function readProjects(run: Run, names: readonly string[]): Promise<Project[]> {
  const { harbor, sampan } = run;
  const labelIds = async (query: string) =>
    new Map(
      (await list<ApiLabel>(sampan.api, `/labels?${query}`)).map(({ name, id }) => [name, id]),
    );
  const global = await labelIds("scope=g");
  const projects: Project[] = [];
  await run.each(names, async (name) => {
    const source = await find<HarborProject>(harbor.api, `/projects/${name}`);
    if (source === null) return;
    const { registry_id, repo_count = 0, metadata } = source;
    const subject = `content of project ${name}`;
    // A read could make Harbor fetch from the upstream registry, and Sampan's cache takes no pushes.
    if (registry_id) {
      if (repo_count > 0)
        run.report(
          "changed",
          subject,
          "a proxy cache is not copied; it fills again as clients pull",
        );
      return;
    }
    if (
      run.pass === "survey" &&
      repo_count > 0 &&
      pullPolicies.some((key) => metadata?.[key] === "true")
    ) {
      run.report(
        "changed",
        subject,
        `Harbor's pull policy may deny some artifacts; if it does, ${policyRemedy}`,
      );
    }
    run.count("repositoriesTotal", repo_count);
    const target = await find<ApiProject>(sampan.api, `/projects/${name}`);
    const own = target && (await labelIds(`scope=p&project_id=${target.project_id}`));
    const summary = await find<{ quota?: { used?: { storage?: number } } }>(
      harbor.api,
      `/projects/${name}/summary`,
    );
    projects.push({
      name,
      isInSampan: target !== null,
      uncountedBytes: summary?.quota?.used?.storage || Number.POSITIVE_INFINITY,
      labelIdOf: (label) => (label.scope === "g" ? global : own)?.get(label.name),
    });
  });
  return projects;
}
