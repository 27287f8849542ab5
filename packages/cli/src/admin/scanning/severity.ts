// Severities as people type them, and the one-line forms of a scan summary.

import type { ApiArtifact, ApiScanSummary } from "@sampan/registry/schema";
import { invalidValue } from "../../input.ts";

/** The most severe first. */
const severities = ["critical", "high", "medium", "low", "negligible", "unknown", "none"];
/** The names that GitHub and Red Hat use. */
const synonyms = new Map([
  ["moderate", "medium"],
  ["important", "high"],
]);

/** A higher number is more severe. A name that Harbor does not define ranks as `unknown`. */
export function rankOf(severity: string): number {
  const index = severities.indexOf(severity.toLowerCase());
  return index === -1 ? rankOf("unknown") : severities.length - index;
}

/** Returns Harbor's name, in lower case, for a severity as it was typed. */
export function normalizeSeverity(text: string): string {
  const typed = text.trim().toLowerCase();
  return synonyms.get(typed) ?? typed;
}

/** Rejects `none`, because `--fail-on none` could mean always or never. */
export function parseSeverity(text: string): string {
  const name = normalizeSeverity(text);
  if (name !== "none" && severities.includes(name)) return name;
  throw invalidValue(text, "is not a severity", `one of ${severities.slice(0, -1).join(", ")}`);
}

export function scanOf(artifact: Partial<ApiArtifact>): ApiScanSummary | undefined {
  return Object.values(artifact.scan_overview ?? {})[0];
}

export function isInProgress({ scan_status }: ApiScanSummary): boolean {
  return /^(pending|running|scheduled)$/i.test(scan_status);
}

/** Returns `2 critical, 5 high`. */
export function countsText(counts: Readonly<Record<string, unknown>>): string {
  return nonZero(counts)
    .map(([severity, count]) => `${count} ${severity.toLowerCase()}`)
    .join(", ");
}

function nonZero(counts: Readonly<Record<string, unknown>>): [string, unknown][] {
  const entries = Object.entries(counts).filter(([, count]) => count !== 0);
  return entries.sort(([a], [b]) => rankOf(b) - rankOf(a));
}

/** Returns `7 (2 critical, 5 high), 6 fixable`, followed by any caveats. */
export function scanText(scan: ApiScanSummary | undefined): string | undefined {
  return withCaveats(scan, ({ total, fixable, summary }) => {
    return `${total} (${countsText(summary)}), ${fixable} fixable`;
  });
}

/** Returns `7 (2 critical)`, for a table cell. */
export function shortScanText(scan: ApiScanSummary | undefined): string | undefined {
  return withCaveats(scan, ({ total, summary }) => {
    return `${total} (${countsText(Object.fromEntries(nonZero(summary).slice(0, 1)))})`;
  });
}

function withCaveats(
  scan: ApiScanSummary | undefined,
  describe: (summary: NonNullable<ApiScanSummary["summary"]>) => string,
): string | undefined {
  if (scan === undefined) return undefined;
  const parts: string[] = [];
  const isCovered = scan.coverage?.covered !== false;
  if (scan.summary !== undefined && scan.summary.total > 0) parts.push(describe(scan.summary));
  else if (scan.summary !== undefined && isCovered) parts.push("none");
  if (!isCovered) parts.push("not covered");
  if (isInProgress(scan)) parts.push("scanning");
  else if (scan.scan_status === "Error") parts.push("scan failed");
  else if (scan.scan_status === "Stopped") parts.push("scan stopped");
  return parts.join(", ");
}
