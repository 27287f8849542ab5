// Stores images with given findings, as an external scanner would report them.

import type { Store } from "@sampan/kv/txn";
import type { Severity } from "@sampan/scanner/model";
import { pushImage, repository, testImage } from "../../../base/meta/testing/meta-world.ts";
import { encodeCompressed } from "../../../content/assessments/compressed.store.ts";
import { externalFindings, scanRecords } from "../../../content/assessments/scan-records.store.ts";
import type { ReportedFinding } from "../../../content/assessments/scan-types.core.ts";
import type { ManifestOf } from "../../../content/manifests/manifest-records.ts";
import { summarize } from "../../scanning/scan.core.ts";

export function finding(
  id: string,
  severity: Severity,
  score: number | null,
  fields: Partial<ReportedFinding> = {},
): ReportedFinding {
  return {
    id,
    aliases: [],
    package: { name: "curl", version: "1.0" },
    fixedVersion: "2.0",
    severity,
    cvss: score === null ? null : { score, vector: "CVSS:3.1/AV:N" },
    summary: "a flaw",
    links: [],
    cweIds: [],
    publishedMs: null,
    ...fields,
  };
}

/** `name` is REPOSITORY:TAG. */
export async function pushScanned(
  store: Store,
  name: string,
  findings: readonly ReportedFinding[],
  notCovered: readonly string[] = [],
): Promise<ManifestOf> {
  const [path = "", tag = ""] = name.split(":");
  const pushed = testImage(name);
  await pushImage(store, repository(path), pushed, [tag]);
  const image = { repository: repository(path), digest: pushed.digest };
  await storeReport(store, image, findings, notCovered);
  return image;
}

let reportCount = 0;

export async function storeReport(
  store: Store,
  image: ManifestOf,
  findings: readonly ReportedFinding[],
  notCovered: readonly string[] = [],
): Promise<void> {
  reportCount += 1;
  const task = reportCount;
  const stored = await encodeCompressed({ findings }, "the report");
  const result = {
    scanner: { name: "Trivy", vendor: "Aqua", version: "1" },
    summary: summarize(findings, notCovered),
    feedRevision: null,
    generatedMs: 1,
  };
  await store.transact(async (transaction) => {
    transaction.put(externalFindings.key(image), stored);
    scanRecords.put(transaction, image, {
      type: "image",
      task,
      reportId: `report-${task}`,
      status: "Success",
      message: "",
      startMs: 1,
      endMs: 1,
      result,
    });
  });
}
