// The stores that one `sampan serve kv --stores N` runs are siblings. They fail together, so a region
// has at most one replica among them, as with the isolation level `host` in TiKV's PD. While that
// replica moves to a sibling, the new peer is a learner, and takes the old one's vote in one joint step.
//
// The label `host` cannot say this: stores that share it may hold the same region if they must.

import type { StoreId } from "../region/region.ts";

/** The label by which a store names the first store of its host, which needs none itself. */
export const firstStoreLabel = "first-store";

export interface HostedStore {
  readonly id: StoreId;
  /** Siblings have the same value. Without one, a store has no siblings. */
  readonly host?: string;
}

export type AreSiblings = (one: StoreId, other: StoreId) => boolean;

interface Label {
  readonly key?: string | undefined;
  readonly value?: string | undefined;
}

export function hostOf(id: StoreId, labels: readonly Label[] = []): string {
  return labels.find(({ key }) => key === firstStoreLabel)?.value ?? `${id}`;
}

export function isSibling(one: HostedStore, other: HostedStore): boolean {
  return one.id !== other.id && one.host !== undefined && one.host === other.host;
}

export function siblingsIn(stores: readonly HostedStore[]): AreSiblings {
  const find = (store: StoreId) => stores.find(({ id }) => id === store) ?? { id: store };
  return (one, other) => isSibling(find(one), find(other));
}

/** Returns the replica that is on a sibling of the store, if there is one. */
export function replicaBeside<Replica extends { readonly store: HostedStore }>(
  store: HostedStore,
  replicas: readonly Replica[],
): Replica | undefined {
  return replicas.find((each) => isSibling(store, each.store));
}

export function hostCount(stores: readonly HostedStore[]): number {
  return new Set(stores.map(({ host, id }) => host ?? id)).size;
}
