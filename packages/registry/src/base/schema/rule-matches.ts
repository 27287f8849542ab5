// The number of tags that the patterns of a rule match. Harbor has no such operation.

import type { XStatic } from "typebox/schema";
import { type RetentionVersions, retentionVersions } from "./retention.ts";

const pattern = { type: "string", maxLength: 255 } as const;

/** An absent or empty pattern has no effect. */
export const ruleMatchesQuerySchema = {
  type: "object",
  properties: {
    repositories: pattern,
    except_repositories: pattern,
    tags: pattern,
    except_tags: pattern,
    /** How a `semver:` range reads tags. The default is `strict`. */
    versions: { type: "string", enum: retentionVersions },
  },
} as const;
export type ApiRuleMatchesQuery = XStatic<typeof ruleMatchesQuerySchema>;

export const ruleMatchesSchema = {
  type: "object",
  required: ["tags", "repositories", "complete"],
  properties: {
    tags: { type: "integer" },
    /** The repositories that the rule selects, with or without a matching tag. */
    repositories: { type: "integer" },
    /** False if the count ended at a limit, so that there may be more. */
    complete: { type: "boolean" },
    /** Why the rule would be refused. */
    problem: { type: "string" },
  },
} as const;
export type ApiRuleMatches = XStatic<typeof ruleMatchesSchema>;

type Selections = readonly { readonly pattern: string; readonly excludes: boolean }[];

/** Returns null if the rule has two patterns for one parameter, which only the API can create. */
export function ruleMatchesQuery(rule: {
  readonly repositories: Selections;
  readonly tags: Selections;
  readonly versions?: RetentionVersions | undefined;
}): ApiRuleMatchesQuery | null {
  const entries = (["repositories", "tags"] as const).flatMap((field) =>
    rule[field].map(({ pattern, excludes }) => [excludes ? `except_${field}` : field, pattern]),
  );
  const query: ApiRuleMatchesQuery = Object.fromEntries(entries);
  if (Object.keys(query).length < entries.length) return null;
  return rule.versions === undefined ? query : { ...query, versions: rule.versions };
}

/**
 * Returns true if the text is a regular expression or a version range, whose commas and spaces do not make
 * it a list. One without its mark also stays as it was typed, so that the server can suggest the mark.
 */
export function isExpression(text: string): boolean {
  return /^\s*(?:(?:regexp?|semver) ?:|[<>=~^])/i.test(text);
}
