// The event that ends a vulnerability scan or the generation of an SBOM.

import type { Transaction } from "@sampan/kv/txn";
import { createOutbox } from "../../../base/index.ts";
import type {
  ImageScanRecord,
  ManifestOf,
  ImageSbomRecord as SbomRecord,
} from "../../../content/index.ts";
import { gapsOf, reasonsAt } from "../coverage/gaps.core.ts";
import { severityOf } from "../scan.core.ts";

/** Call it in the transaction that stores the record. It does nothing for an unfinished one. */
export function emitScanFinished(
  transaction: Transaction,
  { repository, digest }: ManifestOf,
  record: ImageScanRecord | SbomRecord,
): void {
  const { status, reportId, startMs, endMs, operator = "system" } = record;
  if (status === "Pending" || status === "Running") return;
  createOutbox(transaction, { actor: operator, occurredMs: endMs ?? startMs }).add({
    type: "scan.finished",
    repository,
    digest,
    scanType: "result" in record ? "vulnerability" : "sbom",
    status,
    reportId,
    startMs,
    // After a failure the record still holds the result of an earlier scan.
    report: status === "Success" ? reportOf(record) : {},
  });
}

function reportOf(record: ImageScanRecord | SbomRecord): object {
  if ("documents" in record) {
    const scanner = { name: "Sampan", vendor: "Sampan", version: record.documents?.version };
    return { sbom_digest: record.documents?.spdx, scanner };
  }
  if (record.result === null) return {};
  const { summary, scanner, generatedMs } = record.result;
  const { total, fixable, counts } = summary;
  const reasons = reasonsAt(gapsOf(summary), generatedMs);
  return {
    severity: severityOf(summary, generatedMs),
    summary: { total, fixable, summary: counts },
    // Harbor has no such field, so the payload for a covered image stays exactly Harbor's.
    ...(reasons.length === 0 ? {} : { coverage: { covered: false, reasons } }),
    scanner,
  };
}
