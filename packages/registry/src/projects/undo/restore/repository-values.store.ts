// Brings back the description, the pull count and the creation time of a deleted repository.

import type { Transaction } from "@sampan/kv/txn";
import {
  deletedDescriptions,
  findRepository,
  importedRepositories,
  pullCounts,
  putDescription,
  repositoryDescriptions,
  repositoryRecords,
  type TrashEntry,
} from "../../../content/index.ts";
import type { Restoration, Restorer } from "./restoration.store.ts";

/**
 * They return with the first artifact that the repository once had. That may have gone to the bin before
 * the repository did. If a push has created the repository again, its description stays and the pulls add up.
 */
export async function restoreRepositoryValues(
  transaction: Transaction,
  { env, repository, actor }: Restorer & Restoration,
  entry: TrashEntry,
): Promise<void> {
  const kept = await deletedDescriptions.readable.get(transaction, entry);
  if (kept === null) return;
  const { text, deletedMs = Infinity, createdMs = 0, pullCount = 0, imported } = kept;
  if (entry.deletedMs > deletedMs && entry.cause.type !== "repository-deletion") return;
  const [live, pulls, hasDescription, isImported] = await Promise.all([
    findRepository(transaction, repository),
    pullCounts.get(transaction, repository),
    repositoryDescriptions.has(transaction, repository),
    importedRepositories.has(transaction, repository),
  ]);
  if (live === null) return;
  // Conflicts with another deletion of the repository.
  await transaction.lock([repositoryRecords.key(repository)]);
  deletedDescriptions.delete(transaction, entry);
  if (createdMs > 0 && createdMs < live.createdMs)
    repositoryRecords.put(transaction, repository, { state: { type: "live" }, createdMs });
  // An import since the deletion has added the pulls of its source again.
  const ownPulls = pullCount - (isImported ? (imported?.pullCount ?? 0) : 0);
  if (ownPulls > 0) pullCounts.put(transaction, repository, (pulls ?? 0) + ownPulls);
  if (imported && !isImported) importedRepositories.put(transaction, repository, imported);
  if (text !== "" && !hasDescription)
    putDescription(transaction, { repository, text, actor, nowMs: env.clock.now() });
}
