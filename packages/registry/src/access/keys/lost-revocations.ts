// A store that goes back in time may bring back a token key that was revoked since, and nothing in it
// shows that. So a restore or a loss of commits always replaces the key. Clients request new tokens.

import type { Env } from "@sampan/env";
import type { Transaction } from "@sampan/kv/txn";
import { type Epoch, type MasterKeys, readEpoch } from "../../base/index.ts";
import { generateKey, requireMaster, wrapRing } from "./open-keys.store.ts";
import { putRing, readRing } from "./rings.store.ts";

/** Runs in the transaction that begins the epoch `next`. */
export async function replaceRevivedKey(
  env: Env,
  masters: MasterKeys,
  transaction: Transaction,
  next: Epoch,
): Promise<void> {
  if (next.loss === null && !(await readEpoch(transaction)).isOver) return;
  const { masterId, keys } = await readRing(transaction, "token");
  if (keys[0] === undefined) return;
  const key = generateKey(env, "token");
  putRing(transaction, "token", wrapRing(env, await requireMaster(masters, masterId), [key]));
}
