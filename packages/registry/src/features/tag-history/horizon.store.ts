// Since when the history of a project lacks no tag. Before that time a tag without records may have
// existed: an older release deleted it, or its records have expired.

import type { Reader, Transaction } from "@sampan/kv/txn";
import { u32Segment } from "../../meta/key-segments.ts";
import { bytes, featurePrefix } from "../../meta/keys.ts";
import { decodeJson, encodeJson } from "../../meta/record-bytes.ts";
import { projectIdKey } from "../projects/project-keys.store.ts";
import { deletedProjectKey } from "../trash/restore/keys.store.ts";

const horizonVersion = 1;
const allProjects = 0;

const horizonKey = (projectId: number) =>
  bytes(featurePrefix("tagHistory", 3) + u32Segment(projectId));

export async function completeSinceMs(reader: Reader, projectId: number): Promise<number> {
  const values = await reader.getMany([horizonKey(allProjects), horizonKey(projectId)]);
  const times = values.map((value) =>
    value === null ? 0 : decodeJson<{ sinceMs: number }>(value, horizonVersion).sinceMs,
  );
  return Math.max(...times);
}

export async function raiseHorizon(
  transaction: Transaction,
  projectId: number,
  sinceMs: number,
): Promise<void> {
  if (sinceMs <= (await completeSinceMs(transaction, projectId))) return;
  if (projectId !== allProjects) {
    // The changes of a project may expire after it is gone for good.
    const records = await transaction.getMany([
      projectIdKey(projectId),
      deletedProjectKey(projectId),
    ]);
    if (records.every((record) => record === null)) return;
  }
  transaction.put(horizonKey(projectId), encodeJson(horizonVersion, { sinceMs }));
}

export function removeHorizon(transaction: Transaction, { id }: { readonly id: number }): void {
  transaction.delete(horizonKey(id));
}

/** Records the first start of a release that keeps a history. */
export async function beginHistory(transaction: Transaction, nowMs: number): Promise<void> {
  if ((await transaction.get(horizonKey(allProjects))) !== null) return;
  await raiseHorizon(transaction, allProjects, nowMs);
}
