// The `partial` field of an export by a caller who is not a system administrator. It records what that
// caller could see, so that a caller with more permissions does not prune the rest.

import type { Document } from "./document/document.ts";
import { type Entry, slotsOf, subjectOf, valueAt } from "./entries.ts";
import { childKinds } from "./kinds/index.ts";
import { byName, type Rights } from "./kinds/kind.ts";
import { project, quota } from "./kinds/projects.ts";

export function markPartial(document: Document, rights: Rights): Document {
  // Pruning leaves an omitted section anyway.
  const sections = childKinds(undefined)
    .filter(({ at }) => valueAt(document, at.slice(0, 1)) !== undefined)
    .map((kind) => subjectOf(kind, []));
  const nested = slotsOf(document).flatMap(({ kind, keys }) =>
    childKinds(kind).map((child) => subjectOf(child, keys)),
  );
  const unread = [...sections, ...nested].filter((subject) => rights.unread.has(subject));
  const projects = (document.projects ?? []).map(byName);
  return { version: 1, partial: { projects, ...(unread.length > 0 && { unread }) }, ...document };
}

/** Returns a test of whether the document's author could not see an object. */
export function unseenBy({ partial, projects }: Document): (entry: Entry) => boolean {
  if (partial === undefined) return () => false;
  // The plan reports a value of the wrong type.
  const itemsOf = (list: unknown): unknown[] => (Array.isArray(list) ? list : []);
  const unread = new Set(itemsOf(partial?.unread));
  const listed = itemsOf(projects).map((each) => valueAt(each, ["name"]));
  const known = new Set([...itemsOf(partial?.projects), ...listed]);
  return ({ kind, keys, name, value }) =>
    unread.has(subjectOf(kind, keys.slice(0, -1))) ||
    (kind === project && !known.has(name)) ||
    // The export omits an unlimited quota, because its author cannot see that the default differs.
    (kind === quota && value === undefined);
}
