// The state of each chat URL's rate limit. Senders write it in the transaction that claims an attempt, so
// two of them cannot take the same turn, whichever process they run in.

import { createHash } from "node:crypto";
import type { Reader, Transaction } from "@sampan/kv/txn";
import { json, readable, table } from "../../base/index.ts";
import { rateLimitOf } from "./chat.core.ts";
import { type Attempt, waitMsMax } from "./delivery.core.ts";
import { afterResponse, askToSend, noPace, type Pace } from "./pace.core.ts";
import type { Target } from "./policy.core.ts";

const sweptTogether = 20;

export const paces = table<string, Pace>({
  prefix: ["webhooks", 8],
  key: { encode: (hash) => hash, decode: (key) => key.rest() },
  value: json(),
  name: "the rate limit of the chat URL with the hash",
  ifDamaged: "absent",
  repair: "delete",
});

/** The URL is a secret, so the key has only its hash. */
export function paceIdOf(address: string): string {
  const { origin, pathname, search } = new URL(address);
  return createHash("sha256")
    .update(origin + pathname + search)
    .digest("hex");
}

export async function readPace(reader: Reader, target: Target): Promise<Pace> {
  if (rateLimitOf(target) === null) return noPace;
  return (await paces.get(reader, paceIdOf(target.address))) ?? noPace;
}

/** Returns null if the target may send now, and otherwise the time at which to ask again. */
export async function askForTurn(
  transaction: Transaction,
  target: Target,
  nowMs: number,
): Promise<number | null> {
  const limit = rateLimitOf(target);
  if (limit === null) return null;

  const before = await readPace(transaction, target);
  if (before === noPace) await sweep(transaction, target, nowMs);
  const { pace, dueMs } = askToSend(before, limit, { targetId: target.id, nowMs });
  if (pace !== before) paces.put(transaction, paceIdOf(target.address), pace);
  return dueMs;
}

/** A `Retry-After` or a reported rate limit holds all targets of the URL until `retryMs`. */
export async function recordResponse(
  transaction: Transaction,
  { target, attempt }: { readonly target: Target; readonly attempt: Attempt },
  { nowMs, retryMs }: { readonly nowMs: number; readonly retryMs: number },
): Promise<void> {
  const limit = rateLimitOf(target);
  if (limit === null) return;
  const isAccepted = attempt.outcome === "success";
  const result = { nowMs, isAccepted, holdUntilMs: attempt.isThrottled ? retryMs : 0 };
  const pace = afterResponse(await readPace(transaction, target), limit, result);
  paces.put(transaction, paceIdOf(target.address), pace);
}

/** No policy owns a record, so each new one deletes the idle ones among those that follow it. */
async function sweep(transaction: Transaction, { address }: Target, nowMs: number): Promise<void> {
  const range = { ...paces.range(), start: paces.key(paceIdOf(address)) };
  for (const { key, value } of await transaction.scan(range, { limit: sweptTogether })) {
    const lastMs = readable(value, paces.decode)?.sentMs.at(-1) ?? 0;
    if (nowMs - lastMs > waitMsMax) transaction.delete(key);
  }
}
