// The stored findings, through which each registry reports those of all. A check without findings has
// no record, so a healthy installation writes nothing.

import { ok, type Result } from "@sampan/env";
import type { Finding } from "@sampan/env/health";
import type { Snapshot, Store } from "@sampan/kv/txn";
import {
  type CommitFailure,
  createOutbox,
  fields,
  json,
  runTransaction,
  scanRows,
  table,
  text,
} from "../../base/index.ts";
import { compareWithStored, type StoredFinding } from "./changes.core.ts";

/** The `instance` of a check whose result is the same on every registry. */
export const everyInstance = "*";

export interface CheckRecord {
  readonly instance: string;
  /** The name of that instance, for people. */
  readonly registry?: string | undefined;
  readonly check: string;
  readonly findings: readonly StoredFinding[];
  /** Other registries only watch whether it changes, so their clocks need not agree. */
  readonly writtenMs: number;
}

export const checkRecords = table({
  prefix: ["health", 1],
  key: fields({ instance: text, check: text }),
  value: json<CheckRecord>(),
  name: "the findings of the health check",
  // The next finding of the check replaces it.
  ifDamaged: "absent",
  repair: "delete",
});

export async function listCheckRecords(reader: Snapshot): Promise<CheckRecord[]> {
  const records: CheckRecord[] = [];
  for await (const { value } of scanRows(reader, checkRecords, checkRecords.range(), 100)) {
    records.push(value);
  }
  return records;
}

/** The events commit with the record, so each change is announced once, by whichever registry is first. */
export function saveCheckRecord(
  store: Store,
  record: CheckRecord,
  mayAnnounce: (finding: Finding) => boolean,
): Promise<Result<null, CommitFailure>> {
  return runTransaction<null, never>(store, async (transaction) => {
    const stored = (await checkRecords.get(transaction, record))?.findings ?? [];
    const { findings, changes } = compareWithStored(record.findings, stored, mayAnnounce);
    if (findings.length === 0) checkRecords.delete(transaction, record);
    else checkRecords.put(transaction, record, { ...record, findings });
    const outbox = createOutbox(transaction, { actor: "system", occurredMs: record.writtenMs });
    for (const { state, finding } of changes) {
      outbox.add({
        type: "managed",
        resource: "health-finding",
        operation: state === "raised" ? "warn" : "delete",
        // Robots may read the audit log, so it gets neither the object nor the message.
        name: finding.check,
        details: state,
        finding: { ...finding, registry: record.registry },
        project: null,
      });
    }
    return ok(null);
  });
}
