// The retention and immutability rules, which a project, the defaults and the minimums can have. Their
// property names are stored.

import type { Selector } from "../../core/doublestar.ts";
import type { RetentionTemplate } from "../../schema/index.ts";

export interface RetentionSelector extends Selector {
  /** Whether an untagged artifact counts as matching the pattern; null if the client did not say. */
  readonly untagged: boolean | null;
}

export interface Rule {
  readonly id: number;
  readonly priority: number;
  readonly disabled: boolean;
  readonly template: RetentionTemplate;
  /** The number of artifacts or days; 0 for `always`. */
  readonly amount: number;
  /** A repository or an artifact must pass all of its selectors. */
  readonly repositories: readonly RetentionSelector[];
  readonly tags: readonly RetentionSelector[];
  /** An artifact must have all of `labels`, and not all of `excludeLabels`. Neither is ever empty. */
  readonly labels?: readonly string[];
  readonly excludeLabels?: readonly string[];
  /** The labels that had those names when the rule was saved (rule-labels.store.ts). */
  readonly boundLabels?: readonly { readonly id: number; readonly name: string }[];
  /** An artifact with an expiry is retained until then, and the template decides about the others. */
  readonly expiry?: true;
  /** It reads `1.0` and the like as versions (versions.core.ts). */
  readonly looseVersions?: true;
}

export interface ImmutableRule {
  readonly id: number;
  readonly disabled: boolean;
  readonly repositories: Selector;
  readonly tags: Selector;
}

const all = { pattern: "**", excludes: false };

/** Replaces lost rules, which may have protected any tag. */
export const allTagsRule = { disabled: false, repositories: all, tags: all };
