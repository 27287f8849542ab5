// Harbor's rules for tags that cannot be moved or deleted. Each rule has a pattern for repositories
// (without the project) and one for tags. A tag is immutable if any rule matches. Creating a new
// tag is always allowed.

import type { RepositoryName, Tag } from "@sampan/oci/model";
import {
  type ImmutableRule,
  type Matcher,
  parseSelector,
  type Selector,
} from "../../base/index.ts";

/** Per project, as in Harbor. */
export const immutableRulesMax = 15;

/** Returns a tag predicate for each enabled rule that applies to the repository. */
export function rulesFor(
  rules: readonly ImmutableRule[],
  repository: RepositoryName,
): readonly ((tag: Tag) => boolean)[] {
  const name = repository.slice(repository.indexOf("/") + 1);
  const own = rules.filter((rule) => !rule.disabled && protects(rule.repositories)(name));
  return own.map((rule) => protects(rule.tags));
}

/** A pattern that cannot be parsed protects every name. */
function protects({ pattern, excludes }: Selector): Matcher {
  const parsed = parseSelector(pattern);
  return (name) => !parsed.ok || parsed.value(name) !== excludes;
}

/** Returns the rule's selectors as lists, as other kinds of rule have them. */
export function selectorsOf({ repositories, tags }: Pick<ImmutableRule, "repositories" | "tags">) {
  return { repositories: [repositories], tags: [tags] };
}
