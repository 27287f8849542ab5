// Since when the history of a project lacks no tag. Before that time a tag without records may have
// existed: an older release deleted it, or its records have expired.

import type { Reader, Transaction } from "@sampan/kv/txn";
import { json, keptProjects, projectIds, readBatch, table, u32 } from "../../base/index.ts";

const allProjects = 0;

export const horizons = table({
  prefix: ["tagHistory", 3],
  key: u32,
  value: json<{ readonly sinceMs: number }>(),
  name: "the start of the tag history of project",
  repair: ({ nowMs }) => ({ sinceMs: nowMs }),
  deletedWith: { purgedProject: (transaction, { id }): void => horizons.delete(transaction, id) },
});

export async function completeSinceMs(reader: Reader, projectId: number): Promise<number> {
  const records = await horizons.getMany(reader, [allProjects, projectId]);
  return Math.max(...records.map((record) => record?.sinceMs ?? 0));
}

export async function raiseHorizon(
  transaction: Transaction,
  projectId: number,
  sinceMs: number,
): Promise<void> {
  if (sinceMs <= (await completeSinceMs(transaction, projectId))) return;
  if (projectId !== allProjects) {
    // The changes of a project may expire after it is gone for good.
    const [isLive, isKept] = await readBatch(transaction, [
      projectIds.presence(projectId),
      keptProjects.presence(projectId),
    ]);
    if (!isLive && !isKept) return;
  }
  horizons.put(transaction, projectId, { sinceMs });
}

/** Records the first start of a release that keeps a history. */
export async function beginHistory(transaction: Transaction, nowMs: number): Promise<void> {
  if (await horizons.has(transaction, allProjects)) return;
  await raiseHorizon(transaction, allProjects, nowMs);
}
