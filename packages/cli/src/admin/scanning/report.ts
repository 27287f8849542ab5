// Reads the vulnerability report of each platform of an artifact, prints them and applies --fail-on.

import { type ArtifactRef, artifactRoute } from "@sampan/registry/api";
import type {
  ApiArtifact,
  ApiReport,
  ApiReportItem,
  ApiScanSummary,
} from "@sampan/registry/schema";
import { reportCsv } from "@sampan/registry/schema";
import { CommandFailure } from "../../failure.ts";
import { printable, printJson, printTable } from "../../output.ts";
import { textOf } from "../client/lists.ts";
import { matchesPlatform, platformText } from "../client/platforms.ts";
import type { ServerClient } from "../client/server-client.ts";
import type { Call } from "../client/verb.ts";
import { rankOf, scanOf, scanText } from "./severity.ts";

export interface ReportOptions {
  readonly failOn?: string;
  readonly allowNotCovered?: boolean;
  readonly unrated?: string;
  readonly severity?: string;
  readonly csv?: boolean;
  readonly fixable?: boolean;
  readonly platform?: string;
}

export interface Image {
  /** Such as `linux/arm64/v8`. Empty if it is unknown. */
  readonly platform: string;
  readonly digest: string;
  readonly scan: ApiScanSummary;
}

interface ImageReport extends Image {
  /** Undefined if no scan of the image has succeeded. */
  readonly report: ApiReport | undefined;
}

const descriptionCharsMax = 60;

export function nameOf({ project, repository, reference }: ArtifactRef): string {
  return `${project}/${repository}${reference.includes(":") ? "@" : ":"}${reference}`;
}

export async function readScanned(server: ServerClient, ref: ArtifactRef): Promise<ApiArtifact> {
  const { body } = await server.demand(`GET ${artifactRoute}`, {
    params: ref,
    query: { with_scan_overview: true },
  });
  return body;
}

/**
 * Returns the artifact itself, or the images of an index. A child without a scan, such as an
 * attestation, is omitted. The scan of the index shows whether a runnable image lacks one.
 */
export async function imagesOf(
  server: ServerClient,
  ref: ArtifactRef,
  artifact: ApiArtifact,
  wanted: string | undefined,
): Promise<Image[]> {
  const images: Image[] = [];
  const references = artifact.references ?? [];
  for (const { child_digest: digest, platform } of references) {
    if (images.some((image) => image.digest === digest)) continue;
    const child = await server.ask(`GET ${artifactRoute}`, {
      params: { ...ref, reference: digest },
      query: { with_scan_overview: true },
    });
    // A sparse index lists images that the repository lacks.
    if (child.status === 404) continue;
    if (!child.ok) throw server.refused(child);
    const scan = scanOf(child.body);
    if (scan !== undefined) images.push({ platform: platformText(platform), digest, scan });
  }
  const scan = scanOf(artifact);
  if (references.length === 0 && scan !== undefined) {
    images.push({ platform: platformText(artifact.extra_attrs), digest: artifact.digest, scan });
  }
  if (images.length === 0) throw notScanned(ref);
  if (wanted === undefined) return images;
  const selected = images.filter(({ platform }) => matchesPlatform(platform, wanted));
  if (selected.length > 0) return selected;
  const known = images.map(({ platform }) => platform || "unknown").join(", ");
  throw new CommandFailure(`${nameOf(ref)} has no scanned image for ${wanted}; it has ${known}`);
}

export function notScanned(ref: ArtifactRef): CommandFailure {
  const name = nameOf(ref);
  return new CommandFailure(`${name} has not been scanned; run: sampan scan run ${name}`);
}

/** Prints the reports, and then throws if a scan failed or --fail-on applies. */
export async function showReports(
  call: Call<ReportOptions>,
  ref: ArtifactRef,
  artifact: ApiArtifact,
): Promise<void> {
  const { server, terminal, options } = call;
  const reports: ImageReport[] = [];
  for (const image of await imagesOf(server, ref, artifact, options.platform)) {
    const params = { ...ref, reference: image.digest };
    const response =
      image.scan.summary &&
      (await server.demand(`GET ${artifactRoute}/additions/vulnerabilities`, { params }));
    const [report] = Object.values(response?.body ?? {});
    reports.push({ ...image, report });
  }

  const name = nameOf(ref);
  // With --platform, the state of the other images does not matter.
  const whole = options.platform === undefined ? scanOf(artifact) : undefined;
  const isPartial = options.platform === undefined && whole?.summary === undefined;
  if (options.json === true) {
    const images = reports.map((image) => ({
      platform: image.platform,
      digest: image.digest,
      scan: image.scan,
      coverage: image.report?.coverage,
      examined: image.report?.examined,
      warnings: image.report?.warnings,
      vulnerabilities:
        image.report === undefined ? null : select(image, options.severity, options.fixable),
    }));
    printJson(terminal, { artifact: name, digest: artifact.digest, images });
  } else if (options.csv === true) {
    const repository = `${ref.project}/${ref.repository}`;
    const images = reports.map((image) => ({
      repository,
      digest: image.digest,
      report: {
        ...(image.report ?? {
          coverage: { covered: false, reasons: [`no report: ${scanText(image.scan)}`] },
        }),
        vulnerabilities: select(image, options.severity, options.fixable),
      },
    }));
    const coverage = { covered: false, reasons: ["an image of this index has no report"] };
    const index = {
      repository,
      digest: artifact.digest,
      report: { coverage, vulnerabilities: [] },
    };
    terminal.out(reportCsv(isPartial && artifact.references?.length ? [index, ...images] : images));
  } else {
    for (const [index, image] of reports.entries()) {
      if (index > 0) terminal.out("\n");
      printReport(call, name, image);
    }
  }

  const scans = [...reports.map(({ scan }) => scan), ...(whole === undefined ? [] : [whole])];
  const failed = scans.find(({ scan_status }) => /^(error|stopped)$/i.test(scan_status));
  if (failed !== undefined) {
    const outcome = /^stopped$/i.test(failed.scan_status) ? "was stopped" : "failed";
    const cause = failed.error ? `: ${printable(failed.error)}` : "";
    throw new CommandFailure(
      `the scan of ${name} ${outcome}${cause}; see: sampan scan log ${name}`,
    );
  }
  if (isPartial || reports.some(({ report }) => report === undefined)) {
    throw new CommandFailure(`an image of ${name} has no report; run: sampan scan run ${name}`);
  }
  warnOfUnrated(call, reports);
  applyFailOn(name, reports, options);
}

/** Returns the findings of at least `severity`, the most severe first. */
function select(
  { report }: ImageReport,
  severity: string | undefined,
  fixable: boolean | undefined,
): ApiReportItem[] {
  const lowest = rankOf(severity ?? "none");
  const scoreOf = (item: ApiReportItem) => item.preferred_cvss?.score_v3 ?? -1;
  return (report?.vulnerabilities ?? [])
    .filter((item) => rankOf(item.severity) >= lowest && (fixable !== true || item.fix_version))
    .sort((a, b) => rankOf(b.severity) - rankOf(a.severity) || scoreOf(b) - scoreOf(a));
}

function printReport(call: Call<ReportOptions>, name: string, image: ImageReport): void {
  const { terminal, options } = call;
  const line = (text: string) => terminal.out(`${printable(text)}\n`);
  line(
    [name, image.platform, image.digest]
      .filter((part) => !name.endsWith(`@${part}`) && part !== "")
      .join("  "),
  );
  const shown = select(image, options.severity, options.fixable);
  if (shown.length > 0) {
    printTable(
      terminal,
      ["SEVERITY", "CVSS", "ID", "PACKAGE", "INSTALLED", "FIXED", "LAYER", "DESCRIPTION"],
      shown.map((item) =>
        [
          item.severity.toLowerCase(),
          item.preferred_cvss?.score_v3?.toFixed(1),
          item.id,
          item.package,
          item.version,
          item.fix_version,
          item.layer?.replace(/^\w+:/, "").slice(0, 12),
          shortened(item.description ?? ""),
        ].map(textOf),
      ),
    );
  }
  const hidden = (image.report?.vulnerabilities?.length ?? 0) - shown.length;
  line(`vulnerabilities: ${scanText(image.scan)}${hidden > 0 ? `; ${hidden} not shown` : ""}`);
  // A package of the kernel's headers can have thousands of findings.
  const exempt = shown.flatMap(({ id, package: name, exemption }) => {
    if (exemption === "kernel_headers") return [`all of ${name} (kernel headers)`];
    return exemption ? [`${id} (${exemption})`] : [];
  });
  if (exempt.length > 0) line(`exempt from the pull policy: ${[...new Set(exempt)].join(", ")}`);
  const { examined, coverage, warnings = [] } = image.report ?? {};
  const parts = (examined?.parts ?? []).map(
    (part) => `${part.name} (${part.packages} ${part.packages === 1 ? "package" : "packages"})`,
  );
  if (parts.length > 0) line(`covered: ${parts.join(", ")}`);
  const reasons = coverage?.reasons ?? [];
  for (const reason of reasons) line(`not covered: ${reason}`);
  for (const warning of warnings) if (!reasons.includes(warning)) line(`warning: ${warning}`);
  for (const note of examined?.notes ?? []) line(`note: ${note}`);
}

function shortened(text: string): string {
  const characters = [...text.slice(0, 1_000).trim().replace(/\s+/g, " ")];
  if (characters.length <= descriptionCharsMax) return characters.join("");
  return `${characters.slice(0, descriptionCharsMax - 1).join("")}…`;
}

/** Counts the findings without a rating that --unrated makes fail, or those that it lets pass. */
function countUnrated(
  reports: readonly ImageReport[],
  options: ReportOptions,
  fails: boolean,
): number {
  const { unrated = "auto", fixable } = options;
  return reports.flatMap((image) => {
    const isAuto = unrated === "auto" && image.report?.examined?.unrated_distribution !== undefined;
    return select(image, "unknown", fixable).filter(({ severity, package_type: type = "" }) => {
      const isFailure = unrated === "block" || (isAuto && ["rpm", "deb", "apk"].includes(type));
      return rankOf(severity) === rankOf("unknown") && isFailure === fails;
    });
  }).length;
}

/** An unrated finding may be severe, so --fail-on must not skip it silently. */
function warnOfUnrated(call: Call<ReportOptions>, reports: readonly ImageReport[]): void {
  const { failOn } = call.options;
  if (failOn === undefined || failOn === "unknown") return;
  const count = countUnrated(reports, call.options, false);
  if (count === 0) return;
  const what = count === 1 ? "1 vulnerability that has" : `${count} vulnerabilities that have`;
  call.terminal.err(
    `warning: --fail-on ${failOn} ignores ${what} no severity rating and may be severe; ` +
      "--unrated block counts such findings\n",
  );
}

function applyFailOn(name: string, reports: readonly ImageReport[], options: ReportOptions): void {
  const { failOn, fixable } = options;
  if (failOn === undefined) return;
  // --severity only shortens the table, so that it cannot hide a finding from this check.
  const count = reports.flatMap((image) => select(image, failOn, fixable)).length;
  if (count > 0) {
    const what = `${fixable ? "fixable " : ""}${count === 1 ? "vulnerability" : "vulnerabilities"}`;
    throw new CommandFailure(`${name} has ${count} ${what} of severity ${failOn} or higher`, 4);
  }
  const unrated = countUnrated(reports, options, true);
  if (unrated > 0) {
    const what = `${unrated} ${unrated === 1 ? "vulnerability" : "vulnerabilities"}`;
    const remedy = "pass --unrated allow to accept that";
    throw new CommandFailure(`${name} has ${what} without a severity rating; ${remedy}`, 4);
  }
  const uncovered = reports.find(({ report }) => report?.coverage?.covered === false);
  if (uncovered !== undefined && options.allowNotCovered !== true) {
    const reasons = printable(uncovered.report?.coverage.reasons.join("; ") ?? "");
    throw new CommandFailure(
      `${name} is not fully covered (${reasons}); pass --allow-not-covered to accept that`,
      5,
    );
  }
}
