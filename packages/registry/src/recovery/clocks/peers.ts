// What a registry concludes from the clock readings of the others.

import {
  type ClockHistory,
  type Correction,
  earliestTimeMs,
  type Leap,
  skewMsMax,
  timesAgree,
  totalLeapMs,
} from "@sampan/env";
import type { Reading } from "./clocks.store.ts";

/** A registry whose reading stays the same for this long has stopped. */
const goneMs = 100_000;
/** After a longer pause between two reads, the age of a new reading is unknown. */
const pauseMsMax = 15_000;

export interface Peer extends Reading {
  /** The monotonic time since this reading was first read. */
  readonly ageMs: number;
  /** It was new then. Otherwise the peer's clock may be any amount ahead of it. */
  readonly isExact: boolean;
}

export const shownBy = (peer: Peer): number => Math.round(peer.seenMs + peer.ageMs);
export const isGone = (peer: Peer): boolean => peer.ageMs >= goneMs;
export const isRunning = (peer: Peer): boolean => peer.isExact && !isGone(peer);

export function findPeer(peers: readonly Peer[], { instance, seenMs }: Reading): Peer | undefined {
  return peers.find((peer) => peer.instance === instance && peer.seenMs === seenMs);
}

/** `pauseMs` is the time since the last read. */
export function followPeers(
  peers: readonly Peer[],
  readings: readonly Reading[],
  pauseMs: number,
): Peer[] {
  const isExact = pauseMs <= pauseMsMax;
  return readings.map((reading) => {
    const known = findPeer(peers, reading);
    // The pause may have been an outage of the store, in which a running peer could not write.
    if (known === undefined || !isExact) return { ...reading, ageMs: 0, isExact };
    return { ...known, ageMs: known.ageMs + pauseMs };
  });
}

/** Any clock that is set may be the right one. Returns Infinity if there is none. */
export function slowestTime(peers: readonly Peer[]): number {
  const times = peers.filter((peer) => !isGone(peer)).map(shownBy);
  return Math.min(...times.filter((ms) => ms >= earliestTimeMs));
}

/**
 * Of two clocks that agree, neither is more in doubt than the other. A peer on the same host has made
 * the same leaps, so it confirms nothing.
 */
export function leapsInDoubt(own: ClockHistory, peers: readonly Peer[]): readonly Leap[] {
  const sizeOf = (leaps: readonly Leap[]): number => Math.abs(totalLeapMs(leaps));
  return peers
    .filter((peer) => isRunning(peer) && timesAgree(shownBy(peer), own.seenMs))
    .reduce(
      (least, { leaps }) => (sizeOf(leaps) < sizeOf(least) - skewMsMax ? leaps : least),
      own.leaps,
    );
}

/** Returns the times that peers with another clock are writing, unless our own leap is the cause. */
export function correctionsFor(own: ClockHistory, peers: readonly Peer[]): Correction[] {
  const beforeLeapMs = own.seenMs - (own.leaps.at(-1)?.byMs ?? 0);
  const wentBack = (peer: Peer): boolean => totalLeapMs(peer.leaps) < 0;
  return peers
    .filter((peer) => isRunning(peer) && !timesAgree(shownBy(peer), own.seenMs))
    .filter((peer) => wentBack(peer) || !timesAgree(shownBy(peer), beforeLeapMs))
    .map((peer) => ({
      startMs: peer.seenMs,
      endMs: shownBy(peer),
      atMs: own.seenMs,
      isSteady: true,
    }));
}
