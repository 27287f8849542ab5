// Records where a store's registries run, and decides whom a registry asks if only its own address is new.
//
// A store gives up its random `placeKey` when a registry starts at a new address. A registry that still has
// such a key runs on another store, and has stayed where this one has left, so it is the original. The
// registries of one store read the same key, and never take each other for the original.

import type { KnownLocation, Marks } from "../../base/index.ts";
import { marksOfUrl, type StoreLocation } from "./location.core.ts";

/** Where one registry runs. The property names are stored. */
export interface Place {
  readonly host: string;
  readonly store: string;
  /** Release 0.6.0 recorded neither this nor `marks`. */
  readonly deployment?: readonly string[];
  readonly marks?: Marks;
  /** The URLs that lead to this process alone. */
  readonly urls: readonly string[];
  readonly externalUrl: string | null;
}

export interface Arrival extends Pick<StoreLocation, "fingerprint" | "isShared"> {
  readonly place: Place;
}

export interface Keys {
  /** Only release 0.6.0 asks for it. */
  readonly storeKey: string;
  readonly placeKey: string;
}

export interface Whereabouts extends Keys {
  readonly fingerprint: string;
  /** Newest first. */
  readonly places: readonly Place[];
  readonly search: Search | null;
}

/** The search for an original that follows a change. */
export interface Search {
  /** The keys that the store has given up. */
  readonly keys: readonly string[];
  readonly places: readonly Place[];
  readonly untilMs: number;
}

/** An original may be restarting. An old disk that is started much later must not stop its successor. */
export const searchMs = 3_600_000;
/** Older places are forgotten. */
const placesMax = 8;
/** A search keeps this many of its first and of its last keys and places, and drops those between. */
const searchedAtEachEnd = 8;

function bounded<Item>(items: readonly Item[]): Item[] {
  return items.filter((_, at) => at < searchedAtEachEnd || at >= items.length - searchedAtEachEnd);
}

const isSame = (a: Place, b: Place): boolean =>
  a.host === b.host &&
  a.store === b.store &&
  a.deployment?.join() === b.deployment?.join() &&
  JSON.stringify(a.marks) === JSON.stringify(b.marks) &&
  a.externalUrl === b.externalUrl &&
  a.urls.join() === b.urls.join();

export function isKnown(known: Whereabouts | null, { place, fingerprint }: Arrival): boolean {
  return known?.fingerprint === fingerprint && known.places.some((each) => isSame(each, place));
}

/** The host name is not recorded as a mark: a machine may be renamed, and `deployment` identifies it. */
export function placeOf(
  { store, deployment, marks: { hostName: _, ...marks } = {} }: StoreLocation,
  addresses: Pick<Place, "host" | "urls" | "externalUrl">,
): Place {
  return { ...addresses, store, deployment, marks };
}

export function locationOf(fingerprint: string, places: readonly Place[]): KnownLocation {
  return {
    fingerprint,
    stores: places.map(({ store }) => store),
    deployments: places.flatMap(({ deployment }) => deployment ?? []),
    marks: places.map(
      ({ marks, host, externalUrl }) => marks ?? { hostName: [host], ...marksOfUrl(externalUrl) },
    ),
  };
}

/** Returns the record after a change. */
export function afterArrival(
  known: Whereabouts | null,
  arrival: Arrival,
  { fresh, nowMs }: { readonly fresh: Keys; readonly nowMs: number },
): Whereabouts {
  const { place, fingerprint } = arrival;
  if (known === null) return { ...fresh, fingerprint, places: [place], search: null };
  const open = openSearch(known, nowMs);
  const unsearched = known.places.filter((each) => !open?.places.some((old) => isSame(old, each)));
  const peers = arrival.isShared && known.fingerprint === fingerprint ? known.places : [];
  return {
    storeKey: known.storeKey,
    placeKey: fresh.placeKey,
    fingerprint,
    places: [place, ...peers].slice(0, placesMax),
    search: {
      keys: bounded([...(open?.keys ?? []), known.placeKey]),
      places: bounded([...(open?.places ?? []), ...unsearched]),
      untilMs: nowMs + searchMs,
    },
  };
}

/** A search that ends too far ahead began under a wrong clock, and counts as over. */
export function openSearch({ search }: Whereabouts, nowMs: number): Search | null {
  const leftMs = (search?.untilMs ?? nowMs) - nowMs;
  return leftMs > 0 && leftMs <= 2 * searchMs ? search : null;
}

const loopback = /^https?:\/\/(?:localhost|127\.[\d.]+|\[::1\])(?::\d+)?$/;

/** Leaves out this registry's own URLs, and the loopback addresses of other hosts. */
export function urlsToAsk({ places }: Search, own: Place): string[] {
  const urls = places.flatMap(({ host, urls, externalUrl }) =>
    [externalUrl ?? [], urls].flat().filter((url) => host === own.host || !loopback.test(url)),
  );
  return [...new Set(urls)].filter((url) => !own.urls.includes(url));
}
