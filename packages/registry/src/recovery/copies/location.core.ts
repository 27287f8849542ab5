// Decides whether a store is where it was. A store anywhere else may be a copy.

import type { KnownLocation, Marks } from "../../base/index.ts";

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
  /** Shows a snapshot where the deployment is unknown or has the same name. */
  readonly marks?: Marks;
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
    recorded.length === 0 || found.length === 0 || found.some((each) => recorded.includes(each));
  const marksOf = (kind: string): string[] => (known.marks ?? []).flatMap((at) => at[kind] ?? []);
  // An installation goes from an address to a DNS name, but only a copy goes the other way.
  const hasLeftName = (marks: Marks): boolean => {
    const kind = ["publicAddress", "service"].find((each) => each in marks);
    return kind !== undefined && marksOf(kind).length === 0 && marksOf("publicName").length > 0;
  };
  return [location, location.directory].some(
    ({ fingerprint, store, deployment, recognized = deployment, marks = {} }) =>
      fingerprint === known.fingerprint &&
      !hasLeftName(marks) &&
      matches(known.stores, [store]) &&
      matches(known.deployments, recognized) &&
      Object.entries(marks).every(([kind, found]) => matches(marksOf(kind), found)),
  );
}

/** Like `isAt`, but a start that lacks a recorded mark is not back: that mark may have shown the move. */
export function isBackAt(known: KnownLocation, location: StoreLocation): boolean {
  const sees = (kind: string): boolean =>
    [location, location.directory].some(({ marks }) => (marks?.[kind]?.length ?? 0) > 0);
  const seesAll = (marks: Marks): boolean =>
    // Release 0.6.0 recorded a host name even where it says nothing, as in a container.
    Object.entries(marks).every(([kind, ids]) => kind === "hostName" || !ids.length || sees(kind));
  const recorded = known.marks ?? [];
  return isAt(known, location) && (recorded.length === 0 || recorded.some(seesAll));
}

/**
 * Staging has a public host of its own. Only hosts of one kind are compared, because a new installation
 * often goes from a Kubernetes Service or an IP address to a DNS name.
 */
export function marksOfUrl(externalUrl: string | null): Marks {
  const host = URL.parse(externalUrl ?? "")?.hostname ?? "localhost";
  if (/^(?:(?:.*\.)?localhost|127\.[\d.]+|\[::1\])$/.test(host)) return {};
  if (/^(?:[\d.]+|\[.*\])$/.test(host)) return { publicAddress: [host] };
  return /\.svc(?:\.|$)/.test(host) ? { service: [host] } : { publicName: [host] };
}
