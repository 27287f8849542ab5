// The store's epoch, which changes whenever the store has lost commits or may have lost some.
// recovery/lost-commits notices that, and recovery then replaces the registry's instance.

import type { Reader, Store, Transaction } from "@sampan/kv/txn";
import type { Epoch } from "../core/epoch.ts";
import { single } from "./key-formats.ts";
import { json, table } from "./table.ts";

export type { Epoch, Loss } from "../core/epoch.ts";

export const firstEpoch: Epoch = { id: "first", loss: null };

const unreadable: Epoch = {
  id: "unreadable",
  loss: { evidence: "the record of its epoch is damaged" },
  isOver: true,
};

export const epochRecord = table({
  prefix: ["epoch", 1],
  key: single,
  value: json<Epoch>(),
  name: "the store's epoch",
  repair: () => unreadable,
});

export interface Epochs {
  /** Returns the ID of the epoch that this process is in, or null before its first use of the store. */
  current(): string | null;
  /**
   * Returns since when this process has used a store that may have lost commits unnoticed, because the
   * counter files could not be read after its start or a change of the server. Null if they could.
   */
  uncheckedMs(): number | null;
  /** Adds writes to the one transaction, among all registries, that begins a new epoch. */
  onBegin(step: (transaction: Transaction, epoch: Epoch) => Promise<void>): void;
}

const unwatched: Epochs = {
  current: () => firstEpoch.id,
  uncheckedMs: () => null,
  onBegin: () => undefined,
};

/** The store that a registry gives to its parts is watched. The epoch of any other never changes. */
export function epochsOf(store: Store & { readonly epochs?: Epochs }): Epochs {
  return store.epochs ?? unwatched;
}

export async function readEpoch(reader: Reader): Promise<Epoch> {
  return (await epochRecord.withFallback(unreadable).get(reader, null)) ?? firstEpoch;
}
