// The filters of a CSV export.

import type { Result } from "@sampan/env";
import { type Matcher, markOf, parseSelector } from "../../base/index.ts";
import type { ReportedFinding } from "../../content/index.ts";

export interface ExportFilter {
  /** The name excludes the project. */
  hasRepository(name: string): boolean;
  /** Null if tags do not matter. */
  readonly hasTag: ((tag: string) => boolean) | null;
  /** A pattern may also match an alias of the finding. */
  hasFinding(finding: Pick<ReportedFinding, "id" | "aliases">): boolean;
}

const fields = ["repositories", "tags", "cveIds"] as const;
type Field = (typeof fields)[number];

/** No name contains a comma, so a list without braces would silently select nothing. */
export function exportPattern(text: string): string {
  if (markOf(text) !== null) return text;
  return text.includes(",") && !/^\{[^{}]*\}$/.test(text) ? `{${text}}` : text || "**";
}

/** Returns the filter, or an error message. */
export function parseExportFilter(
  criteria: Readonly<Record<Field, string>>,
): Result<ExportFilter, string> {
  const patterns: Partial<Record<Field, Matcher>> = {};
  for (const field of fields) {
    const text = criteria[field];
    if (text === "") continue;
    const pattern = parseSelector(exportPattern(text));
    if (!pattern.ok) return { ok: false, error: `invalid ${field}: ${pattern.error}` };
    patterns[field] = pattern.value;
  }
  const { repositories, tags, cveIds } = patterns;
  const filter: ExportFilter = {
    hasRepository: (name) => repositories === undefined || repositories(name),
    // As in Harbor, `**` also selects untagged images.
    hasTag: tags === undefined || criteria.tags === "**" ? null : tags,
    hasFinding: ({ id, aliases }) =>
      cveIds === undefined || [id, ...aliases].some((name) => cveIds(name)),
  };
  return { ok: true, value: filter };
}
