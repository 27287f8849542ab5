// Tag immutability rules. A rule has no name, so its patterns identify it.

import {
  type ApiImmutableRule,
  decodeRetentionRule,
  encodeRetentionRule,
} from "@sampan/registry/schema";
import { list } from "../api.ts";
import type { ImmutabilityRule } from "../document/document.ts";
import { collection, type Kind, projectParams, type Scope, type Stored } from "./kind.ts";
import { project } from "./projects.ts";
import {
  hasOnlyPatterns,
  selectionOf,
  selectionProblem,
  selectionText,
  selectorsOf,
} from "./selection.ts";

export const immutabilityRule: Kind<ImmutabilityRule> = {
  name: "immutability rule",
  parent: project,
  at: ["immutability"],
  key: selectionText,
  check(value, planning) {
    const both = Object.entries(selectorsOf(value)).find(([, each]) => each.length > 1)?.[0];
    if (both !== undefined) return `cannot have both ${both} and exclude_${both}`;
    return planning.before && value.enabled === false ? null : selectionProblem(value, planning);
  },
  warn: (before) =>
    before.enabled === false
      ? null
      : "its tags can then be overwritten, and deleted by users or by retention",
  async read(scope) {
    const rules = await list(scope.api, "GET /projects/:project/immutabletagrules", {
      params: projectParams(scope),
    });
    return decodeImmutability(scope, rules);
  },
  ...collection("POST /projects/:project/immutabletagrules", encodeImmutability),
};

export function decodeImmutability(
  scope: Scope,
  rules: readonly ApiImmutableRule[],
): Stored<ImmutabilityRule>[] {
  // Of two rules with the same patterns, the first is exported, so that must be the enabled one.
  return rules
    .toSorted((a, b) => Number(a.disabled ?? false) - Number(b.disabled ?? false))
    .flatMap((rule) => {
      const { id = 0, disabled } = rule;
      if (!hasOnlyPatterns(rule)) {
        scope.leaveOut(`#${id}`, "its selectors are not patterns for repositories and tags");
        return [];
      }
      const { repositories, tags } = decodeRetentionRule(rule);
      const selection = selectionOf({
        repositories: repositories.slice(0, 1),
        tags: tags.slice(0, 1),
      });
      if (repositories.length + tags.length > 2)
        scope.note(
          selectionText(selection),
          "only its first selectors are kept, as Harbor ignores the others",
        );
      return { id, value: { ...selection, enabled: !disabled } };
    });
}

export function encodeImmutability(value: ImmutabilityRule) {
  // Both kinds of rule have the same selectors.
  const { tag_selectors, scope_selectors } = encodeRetentionRule({
    ...selectorsOf(value),
    template: "always",
    amount: 0,
    untagged: false,
  });
  const tags = tag_selectors?.map(({ extras, ...selector }) => selector);
  return { tag_selectors: tags, scope_selectors, disabled: value.enabled === false };
}
