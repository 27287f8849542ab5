// The features that every node of a cluster must support before any node uses them, because an
// older release would misread their Raft entries, messages or PD records.

/** What this release supports. The names are stored and sent, so they must never change. */
export const supportedFeatures = [
  "merge",
  "placement-rules",
  "rule-groups",
  "stale-read",
  "etcd",
  "schedule-settings",
  "flashback",
  "table-files",
  "range-deletions",
  "idle-regions",
] as const;

/**
 * The store's GC knows restored records (ADR 0038). PD notes this for each store, but never enables it for
 * the cluster, so a store can still be rolled back.
 */
export const keepsRestoredFeature = "keeps-restored";

/** What a store advertises. */
export const storeFeatures: readonly string[] = [...supportedFeatures, keepsRestoredFeature];

export type Feature = (typeof supportedFeatures)[number];

/** Returns the features of `needed` that a node with `supported` lacks. */
export function missingFeatures(
  needed: Iterable<string>,
  supported: readonly string[],
): readonly string[] {
  return [...needed].filter((name) => !supported.includes(name));
}

/** The message for a node, such as "store 4", that is too old for its cluster. */
export function tooOldMessage(node: string, missing: readonly string[]): string {
  return (
    `${node} runs a release that is too old for this cluster: it lacks the enabled features ` +
    `${missing.join(", ")}; start it with the release that the other nodes run`
  );
}
