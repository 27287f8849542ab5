// Gives the projects of a document the server's defaults, so that the plan shows them. The default
// retention policy is left out: only the document decides what is deleted.

import type { Document, Project } from "./document/document.ts";
import { selectionText } from "./kinds/selection.ts";

/** An existing project gains nothing. It keeps the defaults that it has, so pruning does not undo them. */
export function withProjectDefaults(current: Document, desired: Document, prune = false): Document {
  const { metadata = {}, immutability = [] } = current.project_defaults ?? {};
  // A default that this run prunes does not count, or the next run would prune it from the projects.
  const lasting = (prune && desired.project_defaults) || current.project_defaults;
  const stored = new Map(current.projects?.map((project) => [project.name, project]));
  const defaultRules = immutability
    .map(selectionText)
    .filter((text) => lasting?.immutability?.some((rule) => selectionText(rule) === text));

  function withDefaults(project: Project): Project {
    if (project.virtual_members) return project;
    const before = stored.get(project.name) ?? {
      metadata,
      immutability: project.proxy_cache === undefined ? immutability : [],
    };
    const settings = Object.entries(before.metadata ?? {}).filter(([key, value]) =>
      [metadata, lasting?.metadata].every((each) => each?.[key as keyof typeof metadata] === value),
    );
    const rules = before.immutability?.filter((rule) => defaultRules.includes(selectionText(rule)));
    return {
      ...project,
      ...(settings.length > 0 && {
        metadata: { ...Object.fromEntries(settings), ...project.metadata },
      }),
      immutability: project.immutability ?? rules,
    };
  }

  return { ...desired, projects: desired.projects?.map(withDefaults) };
}
