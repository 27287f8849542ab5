// The decisions of garbage collection. A push and the collector form a write skew under snapshot
// isolation: the push only reads that a blob exists, and the collector only reads that nothing
// references it. So the mark phase first condemns what appears unreferenced, and the delete phase
// removes it after every push that may have seen it live has ended. A push that finds a condemned
// record rewrites it, which conflicts with the delete phase.

/** What the collector may delete: a repository's link to a blob, the blob, a manifest's content. */
export type CollectableKind = "link" | "blob" | "content";

export interface Collectable {
  readonly state: "live" | "condemned";
  /**
   * A link is needed if a manifest of its repository references the blob. A blob is needed if it
   * has a live link or a manifest of any repository references it. Content is needed if a
   * repository has the manifest.
   */
  readonly isNeeded: boolean;
}

/**
 * The mark phase. `isYoung` is true for a link that was renewed after the item was queued: a push
 * is about to reference its blob, and a later queue item covers it.
 */
export function shouldCondemn(found: Collectable & { readonly isYoung: boolean }): boolean {
  return found.state === "live" && !found.isNeeded && !found.isYoung;
}

/**
 * The delete phase. `isSame` is true if the record's current mark is the one that queued this item.
 */
export function decideDeletion(
  found: Collectable & { readonly isSame: boolean },
): "delete" | "revive" | "leave" {
  if (found.state === "live" || !found.isSame) return "leave";
  return found.isNeeded ? "revive" : "delete";
}
