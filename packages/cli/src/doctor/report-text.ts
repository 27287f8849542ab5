// Formats a health report for the terminal.

import type { Result } from "@sampan/env";
import { countOf } from "@sampan/env/health";
import type { ApiHealthFinding, ApiHealthMute } from "@sampan/registry/schema";
import { wholeSeconds } from "../admin/client/times.ts";
import { printable } from "../output.ts";
import type { NoReport } from "./server-report.ts";
import type { DoctorReport } from "./source.ts";

export function reportText(name: string, report: DoctorReport): string {
  const { findings, mutes, checks, skipped = [] } = report;
  const paragraphs = [
    [`${name}: ${countFindings(findings)} in ${countOf(checks.length, "check")}`],
    ...findings.map((finding) => findingLines(name, finding)),
    mutes.map(muteLine),
    skipped.map((reason) => `Not checked: ${reason}`),
  ];
  return paragraphs
    .filter((lines) => lines.length > 0)
    .map((lines) => `${lines.map(printable).join("\n")}\n`)
    .join("\n");
}

/** Returns one line that names the checks with findings, or "" if the user cannot see them. */
export function summaryText(report: Result<DoctorReport, NoReport>): string {
  const advice = "run `sampan doctor`";
  if (!report.ok) return report.error.code === "failed" ? `unknown; ${advice}` : "";
  const { findings } = report.value;
  const names = new Set(findings.filter(({ mute }) => !mute).map(({ check }) => check));
  const counts = countFindings(findings);
  return names.size === 0 ? counts : `${counts} (${[...names].join(", ")}); ${advice}`;
}

/** "1 error, 2 warnings, 1 muted finding", or "no findings". */
export function countFindings(findings: readonly ApiHealthFinding[]): string {
  const counts = (["error", "warning", "muted finding"] as const).flatMap((noun) => {
    const group = findings.filter((each) => (each.mute ? "muted finding" : each.severity) === noun);
    return group.length === 0 ? [] : countOf(group.length, noun);
  });
  return counts.join(", ") || "no findings";
}

function findingLines(url: string, finding: ApiHealthFinding): string[] {
  const { check, severity, object, registry, page } = finding;
  const title = `${check}: ${object}${registry === undefined ? "" : ` (registry ${registry})`}`;
  if (finding.mute !== undefined) return [`muted ${severity} ${title}`, `  ${finding.message}`];
  return [
    `${severity.toUpperCase()} ${title}`,
    `  ${finding.message}`,
    `  since   ${wholeSeconds(finding.since)}`,
    `  remedy  ${finding.remedy}`,
    ...(page === undefined ? [] : [`  page    ${url}${page}`]),
  ];
}

function muteLine({ check, object, until, username, reason }: ApiHealthMute): string {
  const target = object === undefined ? check : `${check} ${object}`;
  return `Muted by ${username} until ${wholeSeconds(until)}: ${target} (${reason})`;
}
