// Reads what a pass needs to know about a project, from both registries.

import type { QueryOf } from "@sampan/registry/api";
import { list, orNull, send, trySend } from "../../api.ts";
import { hasPullPolicy, pullPolicyMessages } from "../pull-policies.ts";
import type { HarborLabel } from "./listing.ts";
import type { Run } from "./run.ts";

export interface Project {
  readonly name: string;
  readonly isInSampan: boolean;
  /** The sizes of artifacts repeat shared layers, so the project's storage limits their sum. */
  uncountedBytes: number;
  /** Returns the id that the label has in Sampan. */
  labelIdOf(label: HarborLabel): number | undefined;
}

/** The server is Harbor, so this is not the type of Sampan's route. */
interface HarborProject {
  readonly registry_id?: number;
  readonly repo_count?: number;
  readonly metadata?: Readonly<Record<string, string>>;
}

/** Leaves out the projects that have no content to copy. */
export async function readProjects(run: Run, names: readonly string[]): Promise<Project[]> {
  const { harbor, sampan } = run;
  const labelIds = async (query: QueryOf<"GET /labels">) =>
    new Map((await list(sampan.api, "GET /labels", { query })).map(({ name, id }) => [name, id]));
  const global = await labelIds({ scope: "g" });
  const projects: Project[] = [];
  await run.each(names, async (name) => {
    const subject = `content of project ${name}`;
    const params = { project: name };
    const read = await run.attempt(subject, async () => ({
      source: await orNull<HarborProject>(send(harbor.api, "GET /projects/:project", { params })),
    }));
    if (read === null) return;
    const { source } = read;
    if (source === null)
      return run.report("missing", subject, "Harbor no longer returns it; run the import again");
    const { registry_id, repo_count = 0, metadata } = source;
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
    if (run.pass === "survey" && repo_count > 0 && hasPullPolicy(metadata))
      run.report("changed", subject, pullPolicyMessages.mayDeny);
    run.count("repositoriesTotal", repo_count);
    const target = await orNull(send(sampan.api, "GET /projects/:project", { params }));
    const own = target && (await labelIds({ scope: "p", project_id: target.project_id }));
    // It only improves an estimate, so an error does not matter.
    const { body: summary } = await trySend(harbor.api, "GET /projects/:project/summary", {
      params,
    });
    projects.push({
      name,
      isInSampan: target !== null,
      uncountedBytes: summary?.quota?.used?.storage || Number.POSITIVE_INFINITY,
      labelIdOf: (label) => (label.scope === "g" ? global : own)?.get(label.name),
    });
  });
  return projects;
}
