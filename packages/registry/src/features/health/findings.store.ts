// The stored findings, through which each registry reports those of all. A check without findings has
// no record, so a healthy installation writes nothing.
//
//   featurePrefix("health", 1) ‖ instance ‖ check   `CheckRecord` as JSON

import { ok, type Result } from "@sampan/env";
import type { Finding } from "@sampan/env/health";
import type { Key, Snapshot, Store } from "@sampan/kv/txn";
import { createOutbox } from "../../events/outbox.ts";
import { textSegment } from "../../meta/key-segments.ts";
import { bytes, featurePrefix, under } from "../../meta/keys.ts";
import { type CommitFailure, runTransaction } from "../../meta/outcome.ts";
import { decodeJson, encodeJson, readable } from "../../meta/record-bytes.ts";
import { scanPages } from "../../meta/scan-pages.ts";
import { oneSnapshot } from "../../meta/snapshot.ts";
import { compareWithStored, type StoredFinding } from "./changes.core.ts";

const recordVersion = 1;
const prefix = featurePrefix("health", 1);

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

function keyOf({ instance, check }: CheckRecord): Key {
  return bytes(prefix + textSegment(instance) + textSegment(check));
}

/** An unreadable record counts as absent, and is replaced by the next finding of its check. */
function decode(value: Uint8Array | null): CheckRecord | null {
  return readable(value, (each) => decodeJson<CheckRecord>(each, recordVersion));
}

export async function listCheckRecords(reader: Snapshot): Promise<CheckRecord[]> {
  const records: CheckRecord[] = [];
  for await (const page of scanPages(oneSnapshot(reader), under(prefix), { limit: 100 })) {
    records.push(...page.flatMap(({ value }) => decode(value) ?? []));
  }
  return records;
}

/** The events commit with the record, so each change is announced once, by whichever registry is first. */
export function saveCheckRecord(
  store: Store,
  record: CheckRecord,
  mayAnnounce: (finding: Finding) => boolean,
): Promise<Result<null, CommitFailure>> {
  const key = keyOf(record);
  return runTransaction<null, never>(store, async (transaction) => {
    const stored = decode(await transaction.get(key))?.findings ?? [];
    const { findings, changes } = compareWithStored(record.findings, stored, mayAnnounce);
    if (findings.length === 0) transaction.delete(key);
    else transaction.put(key, encodeJson(recordVersion, { ...record, findings }));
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
