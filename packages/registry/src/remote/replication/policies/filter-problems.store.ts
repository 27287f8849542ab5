// Finds the wrong patterns of a policy. A policy with such a pattern must not run: an exclusion that
// excludes nothing copies and deletes too much.

import type { Snapshot } from "@sampan/kv/txn";
import { patternProblem } from "../../../base/index.ts";
import { findRuleProblem } from "../../../content/index.ts";
import type { PolicyFields } from "./policy.core.ts";

type Filtering = Pick<PolicyFields, "direction" | "filters">;

/**
 * Returns the problem of the first wrong pattern, or null. Only the names of this
 * registry can settle a doubt, so a pull policy is judged by its patterns alone.
 */
export async function findFiltersProblem(
  reader: Snapshot,
  { direction, filters }: Filtering,
  sourceUrl = "",
): Promise<string | null> {
  const host = hostOf(sourceUrl);
  const repositories = filters.flatMap(({ type, value }) =>
    type === "name" && value !== "" ? { pattern: value, excludes: false } : [],
  );
  // The check of a tag pattern includes the name patterns, so those come first.
  const ordered = filters.toSorted((a, b) => Number(a.type === "tag") - Number(b.type === "tag"));
  for (const { type, value } of ordered) {
    if ((type !== "name" && type !== "tag") || value === "") continue;
    const own = [{ pattern: value, excludes: false }];
    const rule = type === "tag" ? { repositories, tags: own } : { repositories: own, tags: [] };
    const problem =
      direction === "push"
        ? await findRuleProblem(reader, null, { ...rule, host })
        : patternProblem(value, type === "tag" ? { kind: "tag" } : { kind: "repository", host });
    if (problem !== null) return `invalid ${type} filter: ${problem}`;
  }
  return null;
}

/** Returns why a stored policy must not list, copy or delete anything, or null. */
export async function whyStopped(reader: Snapshot, policy: Filtering): Promise<string | null> {
  const problem = await findFiltersProblem(reader, policy);
  return problem === null ? null : `the policy is stopped until it is corrected: ${problem}`;
}

/** Returns the host as an image reference has it. */
function hostOf(url: string): string | undefined {
  const host = URL.parse(url)?.host;
  // Without a dot or a port, the first part of a reference is not a host.
  if (host === undefined || !/[.:]/.test(host)) return undefined;
  return /(?:^|\.)docker\.(?:io|com)$/.test(host) ? "docker.io" : host;
}
