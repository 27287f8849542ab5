// The unit of replication: one tag or untagged artifact of a source repository.

import type { Digest, Reference, RepositoryName, SeenPushes, Tag } from "@sampan/oci/model";

interface Named {
  readonly repository: RepositoryName;
  /** A tag or a digest. */
  readonly reference: string;
}

export interface CopyItem extends Named {
  readonly operation: "copy";
  /** The digest that passed the filters, or null if the source listed only tags. */
  readonly digest: Digest | null;
  /** The selected artifact that this one is, or belongs to. Null if it is unknown. */
  readonly root: Digest | null;
  /** When it was pushed at the source, or null if the source's list has no times. */
  readonly pushedMs: number | null;
  /** An event asked for the copy, and not a comparison or a full run. */
  readonly isForEvent?: boolean;
  /** Null if only its manifest can show this. */
  readonly isImage: boolean | null;
  /** The repository's accessory tags, if they are known. */
  readonly accessoryTags: ReadonlySet<string> | null;
  /** Set if a remote Sampan has an eStargz copy of this manifest, which the tag had when it was listed. */
  readonly converted?: Digest | undefined;
  /** If true, no tag at the destination is replaced, whatever the policy allows. */
  readonly onlyAdds?: boolean | undefined;
}

export interface DeletionItem extends Named {
  readonly operation: "deletion";
  readonly version: number;
  /** When the source deleted it, or a later time. */
  readonly deletedMs: number;
  readonly seen?: SeenPushes | undefined;
  /**
   * `always` also deletes an older copy of the tag that came by way of another site. If the policy
   * would not have replaced that, `same` does not. `accessory` deletes only an artifact with a subject.
   */
  readonly when: "always" | "same" | "accessory";
  readonly digest: Digest | null;
  /** What the reference points to in other source repositories that have the same destination. */
  readonly sharedDigests: readonly Digest[];
}

export type Item = CopyItem | DeletionItem;

/** Compares items by push time. Deletions and items without a time come first. */
export function byPushTime(a: Item, b: Item): number {
  const timeOf = (item: Item) => (item.operation === "copy" ? (item.pushedMs ?? 0) : 0);
  return timeOf(a) - timeOf(b);
}

/** Guesses the order of tags that have no push time: numbers by their value, and `latest` last. */
export function compareTags(a: string, b: string): number {
  const keyOf = (tag: string) =>
    tag === "latest" ? "~" : tag.replace(/\d+/g, (digits) => digits.padStart(20, "0"));
  const [first, second] = [keyOf(a), keyOf(b)];
  return first < second ? -1 : Number(first > second);
}

export const isDigest = (reference: string): reference is Digest => reference.includes(":");

export function referenceOf(reference: string): Reference {
  return isDigest(reference)
    ? { type: "digest", digest: reference }
    : { type: "tag", tag: reference as Tag };
}

export function nameOf(item: { readonly repository: string; readonly reference: string }): string {
  return `${item.repository}${isDigest(item.reference) ? "@" : ":"}${item.reference}`;
}
