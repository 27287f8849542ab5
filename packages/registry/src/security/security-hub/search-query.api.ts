// Turns the `q` parameter of the vulnerability search into tests of images and findings.

import { err, ok, type Result } from "@sampan/env";
import { type Condition, matcherOf, operandsOf, parseFilter } from "../../access/index.ts";
import { parseProjectName } from "../../base/index.ts";
import type { HubFinding } from "./excerpts.ts";
import type { Search } from "./search.ts";

const imageFields = ["project_id", "repository_name", "digest"];
const findingFields = ["cve_id", "cvss_score_v3", "package", "status"];
const caseless = ["cve_id", "severity", "status"];

/** Returns the search, or an error message. */
export function parseSearch(q: string | undefined): Result<Search, string> {
  const parsed = parseFilter(q, [...findingFields, "severity", ...imageFields, "tag"]);
  if (!parsed.ok) return parsed;
  const conditions = parsed.value.map((condition) =>
    caseless.includes(condition.field) ? mapOperands(condition, lower) : condition,
  );
  const on = (...fields: string[]) => conditions.filter(({ field }) => fields.includes(field));
  for (const condition of on("cvss_score_v3", "project_id")) {
    const invalid = operandsOf(condition).find((text) => !/^\d+(\.\d+)?$/.test(text));
    if (invalid !== undefined) {
      return err(`invalid ${condition.field} in q: ${JSON.stringify(invalid)} is not a number`);
    }
  }

  const isImage = matcherOf(on(...imageFields));
  const isTagged = matcherOf(on("tag"));
  const isSeverity = matcherOf(on("severity"));
  const isFinding = matcherOf(on(...findingFields));
  const hasIds = on("cve_id").length > 0;
  const hasFinding = (finding: HubFinding) =>
    isFinding({
      cve_id: hasIds ? [finding.id, ...finding.aliases].map(lower) : null,
      cvss_score_v3: finding.cvss?.score ?? null,
      package: finding.package.name,
      status: statusOf(finding),
    });
  return ok({
    project: projectIn(conditions),
    hasImage: ({ repository, digest }, id) =>
      isImage({ project_id: id, repository_name: repository, digest }),
    hasTags: on("tag").length === 0 ? null : (tag) => isTagged({ tag }),
    hasSeverity: (severity) => isSeverity({ severity: lower(severity) }),
    hasFinding: on(...findingFields).length === 0 ? null : hasFinding,
  });
}

/** Uses Trivy's words, which Harbor passes on. */
export function statusOf({ fixedVersion }: HubFinding): string {
  return fixedVersion === null ? "affected" : "fixed";
}

function lower(text: string): string {
  return text.toLowerCase();
}

function projectIn(conditions: readonly Condition[]): Search["project"] {
  for (const condition of conditions) {
    if (condition.type !== "is") continue;
    const { field, value } = condition;
    if (field === "project_id") return Number(value);
    if (field === "repository_name") return parseProjectName(value.split("/", 1)[0] ?? "");
  }
  return null;
}

/** The ends of a range are left as they are. */
function mapOperands(condition: Condition, change: (text: string) => string): Condition {
  if ("value" in condition) return { ...condition, value: change(condition.value) };
  if ("values" in condition) return { ...condition, values: condition.values.map(change) };
  return condition;
}
