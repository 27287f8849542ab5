// The last success and the last failure of the backups that clients make.

import { isDeepStrictEqual } from "node:util";
import { ok, type Result } from "@sampan/env";
import type { Reader, Store } from "@sampan/kv/txn";
import { createOutbox } from "../../events/outbox.ts";
import { type CommitFailure, runTransaction } from "../../meta/outcome.ts";
import { decodeJson, encodeJson } from "../../meta/record-bytes.ts";
import type { ApiBackupOutcome, ApiBackupStatus } from "../../schema/index.ts";
import { manualResultsKey } from "./backup-keys.store.ts";
import { backupFailed } from "./schedule.store.ts";

type Results = ApiBackupStatus["manual"];
const recordVersion = 1;

export async function readManualBackups(reader: Reader): Promise<Results> {
  const value = await reader.get(manualResultsKey());
  return value === null ? {} : decodeJson<Results>(value, recordVersion);
}

export function recordManualBackup(
  store: Store,
  outcome: ApiBackupOutcome,
): Promise<Result<null, CommitFailure>> {
  const field = outcome.error === undefined ? "last_success" : "last_failure";
  return runTransaction<null, never>(store, async (transaction) => {
    const before = await readManualBackups(transaction);
    if (isDeepStrictEqual(before[field], outcome)) return ok(null);
    const { time, destination = "", error } = outcome;
    const outbox = createOutbox(transaction, { actor: "system", occurredMs: Date.parse(time) });
    if (error !== undefined) outbox.add(backupFailed(destination, 1, error));
    const results = { ...before, [field]: outcome };
    transaction.put(manualResultsKey(), encodeJson(recordVersion, results));
    return ok(null);
  });
}
