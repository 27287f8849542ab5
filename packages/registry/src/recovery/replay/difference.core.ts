// Decides whether the store has all that a row of the journal describes.

import type { JournalEntry, RuleEntry, StoredEntry } from "../journal/entries.core.ts";

/** `stored` is the store's current entry for the same object. Labels of manifests are compared apart. */
export function isKept(lost: Exclude<JournalEntry, RuleEntry>, stored: StoredEntry): boolean {
  // A tag with a higher version was pushed or deleted after the loss.
  if (versionOf(stored) > (versionOf(lost) || Number.POSITIVE_INFINITY)) return true;
  switch (lost.type) {
    case "blob":
      // Its manifests show whether it is missed.
      return true;
    case "deletion":
      return stored.type === "deletion" || lost.of.type === "blob";
    case "project":
      return (
        stored.type === "project" &&
        stored.createdMs === lost.createdMs &&
        stored.visibility === lost.visibility
      );
    case "label":
      return (
        stored.type === "label" && stored.name === lost.name && stored.project === lost.project
      );
    case "tag":
      return stored.type === "tag" && stored.digest === lost.digest;
    case "manifest":
      return stored.type === "manifest" && lost.labels !== undefined && stored.labels !== undefined;
    case "repository":
      return stored.type === "repository";
  }
}

/** Returns the labels that only one of two entries of a manifest has. */
export function changedLabels(lost: StoredEntry, stored: StoredEntry): number[] {
  if (lost.type !== "manifest" || stored.type !== "manifest") return [];
  const [had, has] = [lost.labels ?? [], stored.labels ?? []];
  return [...had, ...has].filter((id) => had.includes(id) !== has.includes(id));
}

function versionOf(entry: StoredEntry): number {
  return "tagVersion" in entry ? (entry.tagVersion ?? 0) : 0;
}
