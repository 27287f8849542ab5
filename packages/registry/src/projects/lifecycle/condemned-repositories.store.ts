// Removes the records of deleted repositories, once they are empty and no push that saw them live remains.

import { ok } from "@sampan/env";
import { unlessAborted } from "@sampan/env/async";
import type { Entry, Store, Transaction } from "@sampan/kv/txn";
import { isReadOnly, runTransaction, scanPages, snapshotPerRead } from "../../base/index.ts";
import {
  decodeRepository,
  isBeingDeleted,
  manifestLinks,
  repositoriesRange,
  repositoryRecords,
} from "../../content/index.ts";

const pageRepositories = 200;

export async function sweepRepositories(store: Store, signal: AbortSignal): Promise<void> {
  const options = { limit: pageRepositories, signal };
  for await (const page of scanPages(
    snapshotPerRead(store),
    repositoriesRange(null, null),
    options,
  )) {
    const condemned = page.filter(({ value }) => decodeRepository(value).state.type !== "live");
    if (condemned.length === 0) continue;
    await unlessAborted(store.outlive(), signal);
    if (await isReadOnly(store)) return;
    await runTransaction(store, async (transaction) =>
      ok(await Promise.all(condemned.map((entry) => removeIfEmpty(transaction, entry)))),
    );
  }
}

async function removeIfEmpty(transaction: Transaction, { key, value }: Entry): Promise<void> {
  const repository = repositoryRecords.idOf(key);
  const [current, isUnfinished, manifests] = await Promise.all([
    transaction.get(key),
    isBeingDeleted(transaction, repository),
    transaction.scan(manifestLinks.range({ repository }), { limit: 1, keysOnly: true }),
  ]);
  // Another value means that it was revived, or condemned again, during the wait.
  const isSame = current !== null && Buffer.compare(current, value) === 0;
  if (isSame && !isUnfinished && manifests.length === 0) transaction.delete(key);
}
