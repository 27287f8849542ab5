// Orders, limits and mutes findings.

import type { Finding, Severity } from "./check.ts";

export const findingsPerCheckMax = 50;
const objectCharsMax = 400;
const textCharsMax = 1_000;

/** Errors come first. */
export function compareFindings(a: Finding, b: Finding): number {
  const keyOf = ({ severity, check, object }: Finding): string => `${severity} ${check} ${object}`;
  return Number(keyOf(a) > keyOf(b)) - Number(keyOf(a) < keyOf(b));
}

/** Sorts the findings of one check, and replaces those over the limit with one that counts them. */
export function limitFindings(all: readonly Finding[]): Finding[] {
  const sorted = all.toSorted(compareFindings);
  const findings = sorted.slice(0, findingsPerCheckMax).map((finding) => ({
    ...finding,
    object: oneLine(finding.object, objectCharsMax),
    message: oneLine(finding.message, textCharsMax),
    remedy: oneLine(finding.remedy, textCharsMax),
  }));
  const next = sorted[findingsPerCheckMax];
  if (next === undefined) return findings;
  const { check, severity, sinceMs } = next;
  const message = `This check has ${all.length} findings, of which ${findings.length} are listed.`;
  const remedy = "Fix the listed ones to see the others.";
  return [...findings, { check, severity, sinceMs, object: "(more)", message, remedy }];
}

/** Findings quote users and other servers, and are printed to terminals. */
function oneLine(text: string, charsMax: number): string {
  const line = text.replace(/\p{Cc}+/gu, " ").trim();
  return line.length > charsMax ? `${line.slice(0, charsMax - 1)}…` : line;
}

export interface Mute {
  readonly check: string;
  /** Null for all findings of the check. */
  readonly object: string | null;
  /** A muted warning is shown again if it becomes an error. */
  readonly severity: Severity;
  readonly untilMs: number;
  readonly reason: string;
  readonly actor: string;
}

export type MuteTarget = Pick<Mute, "check" | "object">;

function isTarget({ check, object }: MuteTarget, finding: Finding): boolean {
  return finding.check === check && (object === null || finding.object === object);
}

/** A mute that is set before there is a finding, as for planned maintenance, also covers errors. */
export function severityToMute(target: MuteTarget, findings: readonly Finding[]): Severity {
  const found = findings.filter((finding) => isTarget(target, finding));
  const areWarnings = found.length > 0 && found.every(({ severity }) => severity === "warning");
  return areWarnings ? "warning" : "error";
}

export function findMute(finding: Finding, mutes: readonly Mute[], nowMs: number): Mute | null {
  const applies = (mute: Mute): boolean =>
    isTarget(mute, finding) &&
    mute.untilMs > nowMs &&
    (mute.severity === "error" || finding.severity === "warning");
  return mutes.find(applies) ?? null;
}

export function statusOf(findings: readonly Pick<Finding, "severity">[]): Severity | "ok" {
  if (findings.length === 0) return "ok";
  return findings.some(({ severity }) => severity === "error") ? "error" : "warning";
}
