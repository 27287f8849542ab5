// Coordinates the updates of each ecosystem among registry processes. An update holds a lease, and
// each of its transactions checks the lease, so a process that lost it writes nothing more. The
// clock only decides when a lease may be taken over.

import { IoError, ok } from "@sampan/env";
import type { Mutex } from "@sampan/env/async";
import type { Reader, Store, Transaction } from "@sampan/kv/txn";
import { json, runTransaction, table, text } from "../../base/index.ts";
import { newUpdateState, type UpdateState } from "./schedule.core.ts";
import { ecosystemsMax } from "./tables.store.ts";

export const updateStates = table({
  prefix: ["advisories", 4],
  key: text,
  value: json<UpdateState>(),
  name: "the update state of the advisories of",
  // The ecosystem keeps being updated only while it has a state.
  repair: () => newUpdateState,
});

export interface Lease {
  readonly ecosystem: string;
  readonly token: string;
  /** Orders the holder's own transactions, because a renewal would conflict with a write. */
  readonly turns: Mutex;
}

/** Returns the state of every ecosystem that an image or an administrator has asked for. */
export async function listUpdateStates(reader: Reader): Promise<Map<string, UpdateState>> {
  const rows = await updateStates.scan(reader, updateStates.range(), { limit: ecosystemsMax });
  return new Map(rows.map(({ id, value }) => [id, value]));
}

async function readUpdateState(reader: Reader, ecosystem: string): Promise<UpdateState> {
  return (await updateStates.get(reader, ecosystem)) ?? newUpdateState;
}

/** Applies `change`, which must be idempotent, and returns the state. Null changes nothing. */
export function changeUpdateState(
  store: Store,
  ecosystem: string,
  change: (state: UpdateState) => UpdateState | null,
): Promise<UpdateState> {
  return commit(store, async (transaction) => {
    const state = await readUpdateState(transaction, ecosystem);
    const changed = change(state);
    if (changed !== null) updateStates.put(transaction, ecosystem, changed);
    return changed ?? state;
  });
}

/** Runs `write` in a transaction that commits only while the lease is held. */
export function writeWithLease(
  store: Store,
  { ecosystem, token, turns }: Lease,
  write: (transaction: Transaction) => Promise<void>,
): Promise<void> {
  const body = async (transaction: Transaction) => {
    const { running } = await readUpdateState(transaction, ecosystem);
    if (running?.token !== token) {
      throw new IoError("lease-lost", "another registry process took over the update");
    }
    await transaction.lock([updateStates.key(ecosystem)]);
    await write(transaction);
  };
  return turns.run(() => commit(store, body));
}

export async function commit<T>(
  store: Store,
  body: (transaction: Transaction) => Promise<T>,
): Promise<T> {
  const result = await runTransaction<T, never>(store, async (transaction) =>
    ok(await body(transaction)),
  );
  if (result.ok) return result.value;
  throw new IoError(result.error.code, "the metadata store is too busy to store advisories");
}
