// Compacts Raft logs. Data is written without fsync, so an entry is deleted only after the data
// that contains it is synced.

import { createWriteBatch } from "../engine/write-batch.ts";
import type { GroupEngines } from "./group-engines.ts";
import { appliedKey, encodeApplied } from "./group-records.ts";
import type { LongLog } from "./long-logs.ts";

export async function compactLogs(engines: GroupEngines, logs: readonly LongLog[]): Promise<void> {
  const mark = createWriteBatch();
  for (const { group } of logs) {
    mark.put("raft", appliedKey(group.id), encodeApplied(group.applied));
  }
  // This synced write also makes all earlier data writes durable.
  await engines.writeData(mark, true);
  const batch = createWriteBatch();
  const starts = logs.flatMap(({ end: index, group: { isRestoring, storage } }) => {
    // A snapshot that is being applied sets the log's start itself.
    if (isRestoring) return [];
    const term = storage.term(index);
    return term === null || index < storage.firstIndex ? [] : [{ storage, at: { index, term } }];
  });
  for (const { at, storage } of starts) storage.putStart(batch, at);
  if (batch.count === 0) return;
  await engines.writeLog(batch, false);
  for (const { at, storage } of starts) storage.startWritten(at);
}
