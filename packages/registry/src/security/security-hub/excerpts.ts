// The parts of a report that searches read, built from values that images share.

import type { InstalledPackage } from "@sampan/scanner/model";
import type { ReportedFinding } from "../../content/index.ts";
import type { Report } from "../scanning/scan-services.ts";
import { oncePerObject, type Pooled, type ValuePool } from "./value-pool.ts";

/** Its package has only a name and a version. */
export type HubFinding = Omit<ReportedFinding, "cweIds" | "publishedMs" | "ratedBy">;

/** The findings of an image in groups of one score, with the highest score first. No group is empty. */
export type Findings = readonly (readonly HubFinding[])[];

export interface Packages {
  /** Their `layer` is empty. */
  readonly packages: readonly InstalledPackage[];
  readonly hasWarnings: boolean;
}

/** Findings without a score come last, as in Harbor. */
export function scoreOf(finding: HubFinding | undefined): number {
  return finding?.cvss?.score ?? -1;
}

export function findingsExcerpt({ findings }: Report, pool: ValuePool): Findings {
  const groups = Map.groupBy(findings.toSorted(inPageOrder), scoreOf).values();
  const shared = groups.map((group) => pool.shareList(group.map((it) => shareFinding(it, pool))));
  return pool.shareList([...shared]).value;
}

/** Returns null for the report of an external scanner. */
export function packagesExcerpt({ inventory }: Report, pool: ValuePool): Packages | null {
  if (inventory === null) return null;
  const shared = inventory.packages.map((installed) => {
    const anywhere = { ...installed, layer: "" };
    return pool.share(["package", anywhere], () => anywhere);
  });
  return { packages: pool.shareList(shared).value, hasWarnings: inventory.warnings.length > 0 };
}

/** Returns a function that selects findings. It tests what images share only once. */
export function findingFilter(
  isWanted: (finding: HubFinding) => boolean,
): (findings: Findings) => Findings {
  const test = oncePerObject(isWanted);
  const select = oncePerObject((group: readonly HubFinding[]) => group.filter(test));
  return oncePerObject((findings) => findings.map(select).filter((group) => group.length > 0));
}

function shareFinding(finding: ReportedFinding, pool: ValuePool): Pooled<HubFinding> {
  const { id, aliases, severity, cvss, summary, links, fixedVersion } = finding;
  const { name, version } = finding.package;
  const fields = { id, aliases, severity, cvss, summary, links };
  const vulnerability = pool.share(["vulnerability", fields], () => fields);
  return pool.share(["finding", vulnerability.serial, name, version, fixedVersion], () => ({
    ...vulnerability.value,
    package: { name, version },
    fixedVersion,
  }));
}

/** A report has no particular order, and every process must cut the same pages. */
function inPageOrder(a: ReportedFinding, b: ReportedFinding): number {
  return (
    scoreOf(b) - scoreOf(a) ||
    compare(a.id, b.id) ||
    compare(a.package.name, b.package.name) ||
    compare(a.package.version, b.package.version)
  );
}

function compare(a: string, b: string): number {
  return Number(a > b) - Number(a < b);
}
