// An artifact as retention and the eviction from a proxy cache see it.

import type { Digest, Tag } from "@sampan/oci/model";

/** An artifact that the rules apply to. Times are milliseconds since the epoch. */
export interface Candidate {
  readonly digest: Digest;
  readonly createdMs: number;
  /** The earliest moment that `createdMs` can stand for. */
  readonly createdFromMs?: number;
  /** When it was last pushed by digest, or else `createdMs`. */
  readonly repushedMs: number;
  /** Its last pull, by any tag, by digest or of a child; 0 if it was never pulled. */
  readonly pulledMs: number;
  /** The pull times of its tags and children that `pulledMs` exceeds, perhaps by a wrong clock. */
  readonly earlierPullsMs?: readonly number[];
  /** The last pull of a child before `createdMs`. It counts if that time came from a wrong clock. */
  readonly childPulledMs?: number;
  /** It was restored, and stays until then whatever the rules retain. */
  readonly sparedUntilMs?: number;
  readonly tags: readonly { readonly tag: Tag; readonly pushedMs: number }[];
  /** The names of its labels. They are read only if a rule selects by label. */
  readonly labels?: readonly string[];
  /** The artifact as it was read, if these times allow for a wrong clock. */
  readonly stored?: Candidate;
}
