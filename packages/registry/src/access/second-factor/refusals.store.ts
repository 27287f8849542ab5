// Remembers the users whose correct password a client sent without a code. Such a client is a job
// that has stopped working, or a thief.

import { ok } from "@sampan/env";
import type { Reader, Store } from "@sampan/kv/txn";
import { runTransaction, setting } from "../../base/index.ts";

export interface Refusal {
  readonly userId: number;
  readonly client: string;
  readonly atMs: number;
}

export const codeRefusals = setting<{ readonly refusals: readonly Refusal[] }>(
  "second-factor-refusals",
  {
    name: "the logins that lacked a second factor",
    ifDamaged: "absent",
    repair: "delete",
  },
);

/** Beyond this many users, the oldest entry is dropped. */
const refusalsMax = 100;
/** A user's entry is written at most once in this time. */
const rewriteMs = 60 * 60_000;

export async function readRefusals(reader: Reader): Promise<readonly Refusal[]> {
  return (await codeRefusals.get(reader, null))?.refusals ?? [];
}

export async function noteRefusal(store: Store, refusal: Refusal): Promise<void> {
  await runTransaction<null, never>(store, async (transaction) => {
    const all = await readRefusals(transaction);
    const last = all.find(({ userId }) => userId === refusal.userId);
    if (last !== undefined && Math.abs(refusal.atMs - last.atMs) < rewriteMs) return ok(null);
    const refusals = [...all.filter((each) => each !== last), refusal].slice(-refusalsMax);
    codeRefusals.put(transaction, null, { refusals });
    return ok(null);
  });
}

export async function forgetRefusal(store: Store, userId: number): Promise<void> {
  await runTransaction<null, never>(store, async (transaction) => {
    const all = await readRefusals(transaction);
    const refusals = all.filter((each) => each.userId !== userId);
    if (refusals.length < all.length) codeRefusals.put(transaction, null, { refusals });
    return ok(null);
  });
}
