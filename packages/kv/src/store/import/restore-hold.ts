// Holds the GC safe point while a log is replayed, and notices if it has moved all the same.
//
// A resumed restore does not repeat the deletions that it has already sent. If GC has removed them, an
// older entry would bring a row back. So PD keeps, for each table, the safe point of its first request.

import { IoError } from "@sampan/env";
import { encodeTimestamp, type Timestamp } from "../../core/index.ts";
import { logRestoreBarriers, logRestoreHoldMs } from "../../core/restore-barriers.ts";
import { CompareTarget } from "../../proto/etcdserverpb.ts";
import { keysUnder } from "../log-backup/task-keys.ts";
import type { Section } from "./log-entries.ts";
import { type RestoreWriterDeps, restoreCallsOf } from "./restore-writer.ts";

type Placement = RestoreWriterDeps["placement"];

const folder = "/sampan/log-restore/";

/** Returns the safe point. A resumed restore has the same time and table IDs, and a new one has not. */
export async function holdForReplay(
  placement: Placement,
  { meta, rule }: Section,
): Promise<Timestamp> {
  const heldAt = await restoreCallsOf(placement).holdSafePoint(
    logRestoreBarriers.files,
    logRestoreHoldMs,
  );
  const key = Buffer.from(
    `${folder}${meta.restoreTs}/${Buffer.from(rule.newKeyPrefix).toString("hex")}`,
  );
  const value = encodeTimestamp(heldAt);
  const reply = await placement.etcd?.txn({
    compare: [{ key, target: CompareTarget.version, version: 0n }],
    success: [{ type: "put", value: { key, value } }],
    failure: [{ type: "range", value: { key } }],
  });
  const response = reply?.responses[0];
  const first = response?.type === "range" ? response.value.kvs[0] : undefined;
  if (first === undefined || value.equals(first.value)) return heldAt;
  throw new IoError(
    "invalid",
    "this restore cannot resume, because garbage collection has run since it started; drop the " +
      "restored databases and those named __TiDB_BR_Temporary_*, and restore from the full backup again",
  );
}

export async function finishReplay(placement: Placement): Promise<void> {
  await placement.etcd?.txn({ success: [{ type: "deleteRange", value: keysUnder(folder) }] });
  await restoreCallsOf(placement).releaseSafePoint(logRestoreBarriers.files);
}
