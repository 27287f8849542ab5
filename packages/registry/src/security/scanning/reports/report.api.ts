// The vulnerabilities addition of an artifact, in Harbor's report format.

import type { Digest } from "@sampan/oci/model";
import type { Coverage } from "@sampan/scanner/coverage";
import { severityRank } from "@sampan/scanner/model";
import { projectIn, read, reply, route } from "../../../access/index.ts";
import { type ApiReport, type ApiReportItem, isoTime, reportsSchema } from "../../../base/index.ts";
import {
  artifactAt,
  artifactParams,
  artifactPath,
  type ReportedFinding,
  reportTypeOf,
} from "../../../content/index.ts";
import { markFindings } from "../../vulnerability-policy/exemptions.ts";
import type { Exemption } from "../../vulnerability-policy/policy.core.ts";
import { gapsOf, upcomingGapsAt } from "../coverage/gaps.core.ts";
import { severityOf, summarize } from "../scan.core.ts";
import type { Reports } from "../scan-services.ts";
import { findingKey, worseOf } from "./index-scan.core.ts";
import { apiCoverage } from "./scan-overview.api.ts";

export const reportRoutes = [
  route({
    operation: "getVulnerabilitiesAddition",
    method: "GET",
    path: `${artifactPath}/additions/vulnerabilities`,
    access: { project: "artifact-addition:read" },
    schema: { params: artifactParams, reply: reportsSchema },
    /** Returns an empty object if there is no report, as Harbor does. */
    handle: async (context, request, reports: Reports) =>
      read(context, async (reader) => {
        const source = await artifactAt(reader, request);
        if (!source.ok) return source.error;
        const { repository, digest } = source.value;
        const type = reportTypeOf(request.headers);
        const [scan = null] = await reports.scans(reader, repository, [digest]);
        if (type === null || scan === null || scan.result === null) return reply(200, {});
        const items = new Map<string | ReportedFinding, Item>();
        const nowMs = context.env.clock.now();
        const coverages: Coverage[] = [];
        const warnings = new Set<string>();
        const images = scan.children ?? [digest];
        let bytes = 0;
        for (const image of images) {
          const report = await reports.report(reader, { repository, digest: image });
          if (report === null) return reply(200, {});
          const marked = await markFindings(reader, report, {
            reports,
            project: projectIn(request),
            image: { repository, digest: image },
            nowMs,
          });
          for (const finding of marked) {
            // One image lists a package at each of its paths; several images are merged.
            const key = images.length === 1 ? finding : findingKey(finding);
            const item = items.get(key) ?? {
              finding,
              images: new Set(),
              exemption: finding.exemption,
            };
            // A merged finding is exempt only if it is exempt in every image.
            if (finding.exemption === null) item.exemption = null;
            bytes += items.has(key) ? image.length : itemBytes + finding.summary.length;
            item.finding = worseOf(item.finding, finding);
            item.images.add(image);
            items.set(key, item);
          }
          const { covered, notCovered, unratedDistribution } = report;
          const notes = [...upcomingGapsAt(notCovered, nowMs), ...report.notes];
          coverages.push({ covered, notCovered, notes, unratedDistribution });
          for (const warning of report.inventory?.warnings ?? []) warnings.add(warning);
          request.reserve(bytes);
        }
        const sorted = [...items.values()].sort((a, b) => compareFindings(a.finding, b.finding));
        const findings = sorted.map(({ finding }) => finding);
        const summary = summarize(
          findings,
          coverages.flatMap(({ notCovered }) => notCovered),
        );
        const body: ApiReport = {
          generated_at: isoTime(scan.result.generatedMs),
          scanner: scan.result.scanner,
          severity: severityOf(summary, nowMs),
          vulnerabilities: sorted.map(apiItem),
          coverage: apiCoverage(gapsOf(summary), nowMs),
          examined: apiExamined(coverages),
          warnings: [...warnings],
        };
        return reply(200, { [type]: body });
      }),
  }),
];

/** An estimate of a finding's JSON besides its description. */
const itemBytes = 600;

/** For an index, a part has the packages of all its images. */
function apiExamined(coverages: readonly Coverage[]): NonNullable<ApiReport["examined"]> {
  const counts = new Map<string, number>();
  for (const { name, packages } of coverages.flatMap(({ covered }) => covered)) {
    counts.set(name, (counts.get(name) ?? 0) + packages);
  }
  const [unrated] = coverages.flatMap(({ unratedDistribution }) => unratedDistribution ?? []);
  return {
    parts: [...counts].map(([name, packages]) => ({ name, packages })),
    notes: [...new Set(coverages.flatMap(({ notes }) => notes))],
    ...(unrated === undefined ? {} : { unrated_distribution: unrated }),
  };
}

interface Item {
  finding: ReportedFinding;
  exemption: Exemption | null;
  readonly images: Set<Digest>;
}

function compareFindings(a: ReportedFinding, b: ReportedFinding): number {
  return (
    severityRank(b.severity) - severityRank(a.severity) ||
    (b.cvss?.score ?? 0) - (a.cvss?.score ?? 0) ||
    (findingKey(a) < findingKey(b) ? -1 : 1)
  );
}

function apiItem({ finding, exemption, images }: Item): ApiReportItem {
  const { cvss, publishedMs, ratedBy } = finding;
  const { name, version, layer, type, path } = finding.package;
  // Only a version 2 vector has the metric `Au`.
  const v2 = cvss?.vector.includes("Au:") ? cvss : null;
  const v3 = v2 === null ? cvss : null;
  return {
    id: finding.id,
    package: name,
    version,
    fix_version: finding.fixedVersion ?? "",
    severity: finding.severity,
    description: finding.summary,
    links: [...finding.links],
    artifact_digests: [...images],
    preferred_cvss: {
      score_v3: v3?.score ?? null,
      score_v2: v2?.score ?? null,
      vector_v3: v3?.vector ?? "",
      vector_v2: v2?.vector ?? "",
    },
    status: "",
    vendor_attributes: null,
    cwe_ids: [...finding.cweIds],
    aliases: [...finding.aliases],
    ...(layer ? { layer } : {}),
    ...(type ? { package_type: type } : {}),
    ...(path ? { package_path: path } : {}),
    ...(ratedBy ? { rated_by: ratedBy } : {}),
    ...(publishedMs === null ? {} : { published_time: isoTime(publishedMs) }),
    ...(exemption === null ? {} : { exemption: exemption.type }),
    ...(exemption?.type === "allowlisted" && exemption.untilMs < Date.UTC(10_000)
      ? { exemption_end_time: isoTime(exemption.untilMs) }
      : {}),
    ...(exemption && "justification" in exemption
      ? { justification: exemption.justification }
      : {}),
  };
}
