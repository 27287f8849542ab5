// Creates a project together with its copy of the default policies, in one transaction.

import type { Store } from "@sampan/kv/txn";
import { type OnCreated, readSystemPolicy, withSnapshot } from "../../base/index.ts";
import { putFirstRules } from "../../content/index.ts";
import { writePolicy } from "../../delivery/index.ts";
import { createProject, type ProjectCreation } from "../lifecycle/project-creation.store.ts";

/** The creation's own metadata overrides the defaults. */
export async function createProjectWithDefaults(
  store: Store,
  creation: ProjectCreation,
  use: "all" | "settings" | "none" = "all",
  onCreated?: OnCreated,
): ReturnType<typeof createProject> {
  // A virtual project stores nothing, and its members' policies apply.
  if (use === "none" || creation.routing?.virtualOf !== undefined)
    return createProject(store, creation, onCreated);
  const defaults = await withSnapshot(store, (reader) => readSystemPolicy(reader, "defaults"));
  const { immutability, retention: rules, cron } = defaults;
  const metadata = { ...defaults.metadata, ...creation.metadata };
  return createProject(store, { ...creation, metadata }, async (transaction, project) => {
    await onCreated?.(transaction, project);
    if (use === "settings") return;
    // The tags of a proxy cache must follow its upstream.
    if (immutability.length > 0 && project.registryId === undefined) {
      await putFirstRules(transaction, { ...creation, project: project.name }, immutability);
    }
    if (rules.length === 0) return;
    await writePolicy(
      transaction,
      { project, before: null },
      { rules, unit: "artifact", cron },
      creation,
    );
  });
}
