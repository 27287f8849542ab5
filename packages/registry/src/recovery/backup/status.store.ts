// The last success and the last failure of the backups that clients make.

import { isDeepStrictEqual } from "node:util";
import { ok, type Result } from "@sampan/env";
import type { Reader, Store } from "@sampan/kv/txn";
import {
  type ApiBackupOutcome,
  type ApiBackupStatus,
  type CommitFailure,
  createOutbox,
  json,
  runTransaction,
  single,
  table,
} from "../../base/index.ts";
import { backupFailed } from "./schedule.store.ts";

type Results = ApiBackupStatus["manual"];

export const manualResults = table({
  prefix: ["backup", 49],
  key: single,
  value: json<Results>(),
  name: "the results of manual backups",
  repair: "delete",
});

export async function readManualBackups(reader: Reader): Promise<Results> {
  return (await manualResults.get(reader, null)) ?? {};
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
    manualResults.put(transaction, null, { ...before, [field]: outcome });
    return ok(null);
  });
}
