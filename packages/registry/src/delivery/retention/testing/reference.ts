// A simple implementation of retention on plain objects, for the property test. It shares no code with the
// real one. Its only patterns are a name, a prefix followed by `*`, and `**`.

import type { TestManifest } from "../../../base/meta/testing/meta-world.ts";
import type { ApiRetentionRule } from "../../../base/schema/index.ts";
import { dayMs } from "./retention-world.ts";

export interface Stored {
  readonly repository: string;
  readonly image: TestManifest;
  readonly createdMs: number;
  /** The push time of each tag. */
  readonly tags: Map<string, number>;
  pulledMs: number;
  readonly children: readonly Stored[];
  /** The image that it signs or attests. */
  readonly subject: Stored | null;
}

export interface Scenario {
  readonly rules: readonly ApiRetentionRule[];
  readonly unit: "artifact" | "tag";
  readonly immutableTags: string;
  readonly nowMs: number;
  readonly graceMs: number;
}

interface Row {
  readonly of: Stored;
  readonly tags: string[];
  readonly pushedMs: number;
}

function matches(pattern: string, name: string): boolean {
  return pattern.endsWith("*") ? name.startsWith(pattern.replaceAll("*", "")) : name === pattern;
}

function isSelected(rule: ApiRetentionRule, { tags }: Row): boolean {
  return (rule.tag_selectors ?? []).every(({ decoration, pattern, extras }) => {
    const untagged = extras ? JSON.parse(extras).untagged : decoration === "matches";
    if (decoration === "matches") {
      return tags.length === 0 ? untagged : tags.some((tag) => matches(pattern ?? "", tag));
    }
    return tags.length === 0 ? !untagged : tags.some((tag) => !matches(pattern ?? "", tag));
  });
}

function isRetained(rule: ApiRetentionRule, row: Row, rows: Row[], nowMs: number): boolean {
  if (!isSelected(rule, row)) return false;
  const template = rule.template ?? "";
  if (template === "always") return true;
  const amount = (rule.params as Record<string, number>)[template] ?? 0;
  const timeOf = ({ of, pushedMs }: Row) => {
    if (template === "latestActiveK") return Math.max(of.pulledMs, pushedMs);
    return template.includes("Pull") ? of.pulledMs : pushedMs;
  };
  if (template.includes("Days")) return nowMs - timeOf(row) <= amount * dayMs;
  const isAhead = (other: Row) =>
    timeOf(other) === timeOf(row) ? other.pushedMs > row.pushedMs : timeOf(other) > timeOf(row);
  return rows.filter((other) => isSelected(rule, other) && isAhead(other)).length < amount;
}

/** Deletes manifests from the set, and tags from the manifests. */
export function applyReference(all: Set<Stored>, repository: string, scenario: Scenario): void {
  const { unit, nowMs, graceMs, immutableTags } = scenario;
  const rules = scenario.rules.filter(
    ({ disabled, scope_selectors }) =>
      !disabled &&
      scope_selectors?.["repository"]?.every(
        ({ decoration, pattern }) =>
          matches(pattern ?? "", repository.replace("library/", "")) ===
          (decoration === "repoMatches"),
      ),
  );
  if (rules.length === 0) return;
  const hasIndex = (child: Stored) => [...all].some(({ children }) => children.includes(child));
  const artifacts = [...all].filter(
    (each) =>
      each.repository === repository && !each.subject && (each.tags.size > 0 || !hasIndex(each)),
  );
  const rows = artifacts.flatMap((of): Row[] =>
    unit === "tag" && of.tags.size > 0
      ? [...of.tags].map(([tag, pushedMs]) => ({ of, tags: [tag], pushedMs }))
      : [{ of, tags: [...of.tags.keys()], pushedMs: Math.max(of.createdMs, ...of.tags.values()) }],
  );
  const unwanted = rows.filter(
    (row) =>
      !rules.some((rule) => isRetained(rule, row, rows, nowMs)) &&
      !row.tags.some((tag) => matches(immutableTags, tag)) &&
      (row.tags.length > 0 || nowMs - row.of.createdMs > graceMs),
  );
  const remove = (manifest: Stored): void => {
    all.delete(manifest);
    for (const other of all) if (other.subject === manifest) remove(other);
    for (const child of manifest.children) {
      if (child.tags.size === 0 && !hasIndex(child)) remove(child);
    }
  };
  // An index is pushed after its children, so this order visits it first.
  for (const artifact of artifacts.toReversed()) {
    const isUnwanted = rows.every((row) => row.of !== artifact || unwanted.includes(row));
    if (isUnwanted && !hasIndex(artifact)) remove(artifact);
  }
  if (unit === "tag") for (const { of, tags } of unwanted) of.tags.delete(tags[0] ?? "");
}
