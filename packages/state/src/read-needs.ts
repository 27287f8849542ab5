// Decides what must be read from a server to plan a document, so that the cost of a plan follows the
// document and not the server. A plan has the same changes as if everything had been read.

import type { ApiProject } from "@sampan/registry/schema";
import type { Document } from "./document/document.ts";
import { entriesOf, subjectOf, valueAt } from "./entries.ts";
import type { StoredObject } from "./inventory.ts";
import type { Kind } from "./kinds/kind.ts";
import { label } from "./kinds/labels.ts";
import { member } from "./kinds/members.ts";
import { override } from "./kinds/overrides.ts";
import { preheatInstance } from "./kinds/preheat.ts";
import { project } from "./kinds/projects.ts";
import { registry } from "./kinds/registries.ts";
import { replicationPolicy } from "./kinds/replication.ts";
import { reservedNames } from "./kinds/reserved-names.ts";
import { robot } from "./kinds/robots.ts";
import { customRole } from "./kinds/roles.ts";
import { scanner } from "./kinds/scanners.ts";
import { group, user } from "./kinds/users.ts";

export interface Wanted {
  /** The document that will be planned. */
  readonly document: Document;
  readonly prune: boolean;
}

export interface Needs {
  /** Whether the objects of a top-level kind matter. */
  section(kind: Kind): boolean;
  /** Whether the objects inside an item of a top-level list matter. */
  contents(kind: Kind, key: string): boolean;
  /** Whether a restricted caller's permissions in the project matter. */
  rights(stored: ApiProject, isRobot: boolean): boolean;
}

export const everything: Needs = { section: () => true, contents: () => true, rights: () => true };

/** Pruning keeps such an object while something inside a remaining project refers to it. */
const usedInProjects: readonly Kind[] = [customRole, label, scanner, preheatInstance];

/** `read` grows as the server is read. The kinds in `usedInProjects` are read before the projects. */
export function needsOf(
  { document, prune }: Wanted,
  isRestricted: boolean,
  read: readonly StoredObject[],
): Needs {
  const entries = entriesOf(document);
  const listed = new Set(entries.map(({ subject }) => subject));
  const has = ({ at }: Kind) => valueAt(document, at.slice(0, 1)) !== undefined;
  const granted = new Set(document.robots?.flatMap(({ projects = {} }) => Object.keys(projects)));
  const hasMembers = entries.some(({ kind }) => kind === member);
  // Pruning also keeps an object of which the caller, or the document's author, sees only a part.
  const mayBePartlySeen = isRestricted || document.partial !== undefined;
  const isUnlisted = ({ kind, keys }: StoredObject) =>
    usedInProjects.includes(kind) &&
    has(kind) &&
    keys[0] !== kind.builtIn &&
    !listed.has(subjectOf(kind, keys));
  let hasUnlisted: boolean | undefined;
  function prunesUsed(): boolean {
    hasUnlisted ??= prune && read.some(isUnlisted);
    return hasUnlisted;
  }
  // These lists can be long. Without pruning, one that the document lacks matters only if its objects
  // and those of the document can refer to each other.
  const matters = new Map<Kind, boolean>([
    [user, hasMembers],
    [group, prune || hasMembers],
    [robot, prune || has(project)],
    [replicationPolicy, prune || has(registry) || has(label)],
    [override, prune],
    [reservedNames, prune],
  ]);
  return {
    section: (kind) => has(kind) || (matters.get(kind) ?? true),
    contents: (kind, key) =>
      listed.has(subjectOf(kind, [key])) ||
      // Whether the registry counts as new depends on what `library` contains.
      (kind === project && (prunesUsed() || key === "library")) ||
      (prune && mayBePartlySeen && has(kind)),
    rights({ name, repo_count, current_user_role_id }, isRobot) {
      if (prune || granted.has(name) || listed.has(subjectOf(project, [name]))) return true;
      // The plan names the projects that pruning could delete.
      return has(project) && !repo_count && (isRobot || !!current_user_role_id);
    },
  };
}
