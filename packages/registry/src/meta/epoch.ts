// The store's epoch, which changes whenever the store has lost commits or may have lost some.
// features/lost-commits notices that. Code that remembers anything about the store subscribes here.
//
//   SV epoch 1   JSON: Epoch

import type { Reader, Store, Transaction } from "@sampan/kv/txn";
import { bytes, featurePrefix } from "./keys.ts";
import { decodeJson, encodeJson, readable } from "./record-bytes.ts";

const version = 1;
export const epochKey = () => bytes(featurePrefix("epoch", 1));

export interface Epoch {
  /** Random, except in `firstEpoch`. */
  readonly id: string;
  /** Null unless commits were certainly lost, and no administrator has decided yet. */
  readonly loss: Loss | null;
  /** The epochs that this one follows, newest first. */
  readonly earlier?: readonly string[];
  /** See `StoreHistory`. */
  readonly timeline?: string | undefined;
  /** Unreferenced bytes from before this time are kept, because a lost commit may have named them. */
  readonly keepsBeforeMs?: number | undefined;
  /** When an administrator last gave up the unreferenced bytes. */
  readonly settledMs?: number;
  /** Makes the next registry begin a new epoch. */
  readonly isOver?: boolean;
}

export interface Loss {
  readonly noticedMs?: number;
  readonly evidence: string;
}

export const firstEpoch: Epoch = { id: "first", loss: null };

const unreadable: Epoch = {
  id: "unreadable",
  loss: { evidence: "the record of its epoch is damaged" },
  isOver: true,
};

export interface Epochs {
  /** Returns the ID of the epoch that this process is in, or null before its first use of the store. */
  current(): string | null;
  /** Adds writes to the one transaction, among all registries, that begins a new epoch. */
  onBegin(step: (transaction: Transaction, epoch: Epoch) => Promise<void>): void;
  /**
   * Runs `step` in each running process that enters a new epoch, and again if a step throws. Requests
   * and all other uses of the store wait for it, so it may use only the store that it is given.
   */
  onChange(step: (epoch: Epoch, store: Store) => void | Promise<void>): void;
}

const unwatched: Epochs = {
  current: () => firstEpoch.id,
  onBegin: () => undefined,
  onChange: () => undefined,
};

/** The store that a registry gives to its parts is watched. The epoch of any other never changes. */
export function epochsOf(store: Store & { readonly epochs?: Epochs }): Epochs {
  return store.epochs ?? unwatched;
}

export async function readEpoch(reader: Reader): Promise<Epoch> {
  const value = await reader.get(epochKey());
  if (value === null) return firstEpoch;
  return readable(value, (stored) => decodeJson<Epoch>(stored, version)) ?? unreadable;
}

export function putEpoch(transaction: Transaction, epoch: Epoch): void {
  transaction.put(epochKey(), encodeJson(version, epoch));
}
