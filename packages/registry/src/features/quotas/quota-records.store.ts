// The stored quota and usage of a project. A quota record exists only if the project has a limit:
// all pushes into the project write this one key, so those that wait share a transaction.

import { decodeJson, encodeJson, RecordReader, RecordWriter } from "../../meta/record-bytes.ts";
import type { Usage } from "./quota.core.ts";

const quotaVersion = 1;

export interface QuotaRecord extends Usage {
  /**
   * All charges minus all refunds since the record was created. The current usage is an earlier
   * count plus the change of this sum since then (usage-count.store.ts).
   */
  readonly changeBytes: number;
  /** The limit was added to an existing project, and `usedBytes` is an estimate until counted. */
  readonly isEstimate: boolean;
  /** Wall clock, milliseconds since the epoch. */
  readonly updatedMs: number;
}

export function encodeQuota(record: QuotaRecord): Uint8Array {
  return encodeJson(quotaVersion, record);
}

export function decodeQuota(bytes: Uint8Array): QuotaRecord {
  return decodeJson<QuotaRecord>(bytes, quotaVersion);
}

/** Returns the quota of an empty project. */
export function newQuota(hardBytes: number, nowMs: number): QuotaRecord {
  return {
    hardBytes,
    usedBytes: 0,
    warned: false,
    refused: false,
    changeBytes: 0,
    isEstimate: false,
    updatedMs: nowMs,
  };
}

const usageVersion = 1;

/** Encodes the last counted usage of a project without a limit. */
export function encodeUsage(usedBytes: number): Uint8Array {
  const writer = new RecordWriter(usageVersion);
  writer.varint(usedBytes);
  return writer.finish();
}

export function decodeUsage(bytes: Uint8Array): number {
  return new RecordReader(bytes, usageVersion).varint();
}
