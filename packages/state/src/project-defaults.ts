// Gives the new projects of a document the defaults, so that the plan shows them. The default
// retention policy is left out: only a project's own entry decides what is deleted.

import type { Document, Project } from "./document/document.ts";
import type { Note } from "./entries.ts";
import { selectionText } from "./kinds/selection.ts";

const namesShownMax = 5;

/** Returns the defaults as the plan leaves them. */
function defaultsAfter(
  { project_defaults: stored }: Document,
  { project_defaults: listed }: Document,
  prune: boolean,
) {
  const kept = prune && listed ? undefined : stored;
  const rules = [...(kept?.immutability ?? []), ...(listed?.immutability ?? [])];
  return {
    metadata: { ...kept?.metadata, ...listed?.metadata } as Record<string, unknown>,
    rules: new Map(rules.map((rule) => [selectionText(rule), rule])),
  };
}

/** An existing project gains nothing. It keeps the defaults that it has, so pruning does not undo them. */
export function withProjectDefaults(current: Document, desired: Document, prune = false): Document {
  const { metadata, rules } = defaultsAfter(current, desired, prune);
  const stored = new Map(current.projects?.map((project) => [project.name, project]));

  function withDefaults(project: Project): Project {
    const before = stored.get(project.name);
    if (project.virtual_members ?? before?.virtual_members) return project;
    const settings = Object.entries(before ? (before.metadata ?? {}) : metadata).filter(
      ([key, value]) => metadata[key] === value,
    );
    const given = project.proxy_cache === undefined ? [...rules.values()] : [];
    return {
      ...project,
      ...(settings.length > 0 && {
        metadata: { ...Object.fromEntries(settings), ...project.metadata },
      }),
      immutability:
        project.immutability ??
        (before ? before.immutability?.filter((rule) => rules.has(selectionText(rule))) : given),
    };
  }

  return { ...desired, projects: desired.projects?.map(withDefaults) };
}

/** Names the listed projects that will lack one of the document's own defaults, without saying so. */
export function notesOnDefaults(current: Document, desired: Document): Note[] {
  const { metadata = {}, immutability = [], retention } = desired.project_defaults ?? {};
  const stored = new Map(current.projects?.map((project) => [project.name, project]));
  const projects = (desired.projects ?? []).filter((each) => !each.virtual_members);
  const lacksDefault = (listed: Project) => {
    const before = stored.get(listed.name);
    if (before === undefined) return false;
    const settings: Record<string, unknown> = { ...before.metadata, ...listed.metadata };
    const rules = before.immutability?.map(selectionText) ?? [];
    return (
      Object.entries(metadata).some(([key, value]) => value && settings[key] === undefined) ||
      (!listed.immutability &&
        !before.proxy_cache &&
        immutability.some((rule) => !rules.includes(selectionText(rule))))
    );
  };
  const lacksRetention = (each: Project) =>
    !!retention?.rules?.length && !each.retention && !stored.has(each.name);
  const noteOf = (message: string, found: readonly Project[]) => {
    const names = found
      .slice(0, namesShownMax)
      .map(({ name }) => name)
      .join(", ");
    const more = found.length > namesShownMax ? ` and ${found.length - namesShownMax} more` : "";
    return found.length === 0
      ? []
      : [{ subject: "project_defaults", message: `${message}: ${names}${more}` }];
  };
  return [
    ...noteOf(
      "these projects exist already, and get only what their entries list",
      projects.filter(lacksDefault),
    ),
    ...noteOf(
      "these projects get a retention policy only if their entries list one",
      projects.filter(lacksRetention),
    ),
  ];
}
