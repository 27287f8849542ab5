// Parses the responses of a scanner adapter (Harbor's pluggable scanner specification, 1.0 to 1.2).
// Adapters written in Go send null for an empty list, so an optional field of the wrong type counts
// as absent. A response that could be mistaken for a clean report is an error.

import { fieldsOf } from "@sampan/env/parse";
import { type Cvss, ScanError, type Severity, severities } from "@sampan/scanner/model";
import { type ApiScannerMetadata, reportMediaTypes } from "../../base/index.ts";
import type { ReportedFinding } from "../../content/index.ts";

export const findingsMax = 100_000;
/** Longer texts and lists are truncated. */
const nameCharsMax = 256;
const textCharsMax = 2_048;
const listItemsMax = 32;

type Fields = Readonly<Record<string, unknown>>;

function textOf(value: unknown, charsMax = nameCharsMax): string {
  return typeof value === "string" ? value.slice(0, charsMax) : "";
}

function listOf(value: unknown): readonly unknown[] {
  return Array.isArray(value) ? value.slice(0, listItemsMax) : [];
}

function textsOf(value: unknown, charsMax = nameCharsMax): string[] {
  return listOf(value).flatMap((item) => textOf(item, charsMax) || []);
}

/** Throws `ScanError` unless the adapter can report vulnerabilities in a supported format. */
export function parseMetadata(json: unknown): ApiScannerMetadata {
  const { scanner, capabilities, properties } = fieldsOf(json);
  const { name, vendor, version } = fieldsOf(scanner);
  const metadata = {
    scanner: { name: textOf(name), vendor: textOf(vendor), version: textOf(version) },
    capabilities: listOf(capabilities).map((capability) => {
      const { type, consumes_mime_types, produces_mime_types } = fieldsOf(capability);
      return {
        type: textOf(type) || "vulnerability",
        consumes_mime_types: textsOf(consumes_mime_types),
        produces_mime_types: textsOf(produces_mime_types),
      };
    }),
    properties: Object.fromEntries(
      Object.entries(fieldsOf(properties))
        .slice(0, 100)
        .map(([key, value]) => [textOf(key), textOf(value, textCharsMax)]),
    ),
  };
  if (Object.values(metadata.scanner).includes("")) {
    throw new ScanError("the adapter's metadata lacks the scanner's name, vendor or version");
  }
  if (reportTypeFor(metadata, null) === null) {
    throw new ScanError(`the adapter does not produce ${reportMediaTypes.join(" or ")}`);
  }
  return metadata;
}

/** Returns the report format to request for this type of manifest (null: any), or null if none. */
export function reportTypeFor(
  metadata: ApiScannerMetadata,
  consumed: string | null,
): string | null {
  const produced = metadata.capabilities
    .filter(({ type }) => type === "vulnerability")
    .filter(({ consumes_mime_types: types }) => consumed === null || types.includes(consumed))
    .flatMap((capability) => capability.produces_mime_types);
  return reportMediaTypes.find((type) => produced.includes(type)) ?? null;
}

/** Throws `ScanError` if this is not a vulnerability report for the image with this digest. */
export function parseReport(json: unknown, digest: string): ReportedFinding[] {
  const { artifact, scanner, vulnerabilities } = fieldsOf(json);
  const items = vulnerabilities ?? [];
  if (!Array.isArray(items) || (vulnerabilities === undefined && scanner === undefined)) {
    throw new ScanError("the adapter's response is not a vulnerability report");
  }
  const reported = textOf(fieldsOf(artifact)["digest"]);
  if (reported !== "" && reported !== digest) {
    throw new ScanError(`the adapter's report is for another image than ${digest}`);
  }
  if (items.length > findingsMax) {
    throw new ScanError(`the adapter's report has more than ${findingsMax} vulnerabilities`);
  }
  return items.map(parseFinding);
}

function parseFinding(item: unknown, index: number): ReportedFinding {
  const fields = fieldsOf(item);
  const id = textOf(fields["id"]);
  if (id === "") throw new ScanError(`vulnerability ${index + 1} of the report has no id`);
  return {
    id,
    aliases: [],
    package: { name: textOf(fields["package"]), version: textOf(fields["version"]) },
    fixedVersion: textOf(fields["fix_version"]) || null,
    severity: parseSeverity(fields["severity"]),
    cvss: parseCvss(fields),
    summary: textOf(fields["description"], textCharsMax),
    links: textsOf(fields["links"], textCharsMax).filter((link) => /^https?:\/\//i.test(link)),
    cweIds: textsOf(fields["cwe_ids"]),
    publishedMs: null,
  };
}

function parseSeverity(value: unknown): Severity {
  const name = textOf(value).toLowerCase();
  return severities.find((severity) => severity.toLowerCase() === name) ?? "Unknown";
}

/** Trivy's adapter gives the scores in its vendor attributes, where Harbor also looks for them. */
function parseCvss(fields: Fields): Cvss | null {
  const preferred = fieldsOf(fields["preferred_cvss"]);
  const nvd = fieldsOf(fieldsOf(fieldsOf(fields["vendor_attributes"])["CVSS"])["nvd"]);
  const candidates = [
    [preferred["score_v3"], preferred["vector_v3"]],
    [nvd["V3Score"], nvd["V3Vector"]],
    [preferred["score_v2"], preferred["vector_v2"]],
  ];
  for (const [score, vector] of candidates) {
    if (typeof score === "number" && score > 0 && score <= 10) {
      return { score, vector: textOf(vector) };
    }
  }
  return null;
}
