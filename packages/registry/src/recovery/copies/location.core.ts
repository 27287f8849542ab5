// Decides whether a store is where it was. A store anywhere else may be a copy.

import type { KnownLocation } from "../../base/index.ts";

/** Where a starting process has found its store. Each part shows a kind of copy that the others miss. */
export interface Location {
  /** Differs between a store and a copy of it, unless the copy is physical. */
  readonly fingerprint: string;
  /** The address of the database, the data directory of an embedded store, or `cluster`. */
  readonly store: string;
  /** The IDs of the machine or Helm release in which that address has its meaning. A start records them. */
  readonly deployment: readonly string[];
  /** The IDs that this deployment may have recorded earlier, if not only those. One match is enough. */
  readonly recognized?: readonly string[];
}

export interface StoreLocation extends Location {
  /** The data directory. After `kv adopt`, it shows that the cluster is the former embedded store. */
  readonly directory: Location;
  /** True if other registries may use the same store. */
  readonly isShared: boolean;
}

/** A part that was never recorded matches anything, so that neither an upgrade nor a restore is a move. */
export function isAt(known: KnownLocation, location: StoreLocation): boolean {
  const matches = (recorded: readonly string[], found: readonly string[]): boolean =>
    recorded.length === 0 || found.some((each) => recorded.includes(each));
  return [location, location.directory].some(
    ({ fingerprint, store, deployment, recognized = deployment }) =>
      fingerprint === known.fingerprint &&
      matches(known.stores, [store]) &&
      matches(known.deployments, recognized),
  );
}
