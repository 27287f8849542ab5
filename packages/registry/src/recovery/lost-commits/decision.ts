// Records a loss of commits that an administrator causes, and the decision that ends one.

import type { Env } from "@sampan/env";
import type { Transaction } from "@sampan/kv/txn";
import { type Epoch, epochRecord, type Loss, readEpoch } from "../../base/index.ts";
import { commit } from "../target.store.ts";
import { readCounterFiles, restoreCounters } from "./commit-counters.ts";
import type { Stores } from "./evidence.ts";

/** Keeps all blobs, and makes the next registry begin a new epoch. */
export async function recordLoss(transaction: Transaction, loss: Loss): Promise<void> {
  epochRecord.put(transaction, null, { ...(await readEpoch(transaction)), loss, isOver: true });
}

/**
 * Ends a loss that the journal has shown to be harmless, unless more has been lost since. As after any
 * failover, the unreferenced bytes from before stay. Returns true if it has ended the loss.
 */
export async function dismissLoss(transaction: Transaction, examined: Epoch): Promise<boolean> {
  const epoch = await readEpoch(transaction);
  if (epoch.id !== examined.id || epoch.isOver === true) return false;
  if (epoch.loss === null || epoch.loss.lastTs !== examined.loss?.lastTs) return false;
  epochRecord.put(transaction, null, { ...epoch, loss: null });
  return true;
}

/** Lets blobs be deleted again. It also settles a loss that no registry has noticed yet. */
export async function settleLoss(env: Env, { store, blobs }: Stores): Promise<void> {
  const files = await readCounterFiles(blobs.sideFiles);
  const loss = await commit(store, "settle the lost commits", async (transaction) => {
    const epoch = await readEpoch(transaction);
    const isUnnoticed = await restoreCounters(transaction, files);
    epochRecord.put(transaction, null, {
      ...epoch,
      isOver: isUnnoticed || epoch.isOver === true,
      loss: null,
      hasAcceptedLoss: isUnnoticed || epoch.loss !== null || epoch.hasAcceptedLoss === true,
      keepsBeforeMs: undefined,
      settledMs: env.clock.now(),
    });
    return epoch.loss;
  });
  if (loss !== null) env.log.info("the lost commits are settled; blobs are deleted again");
}
