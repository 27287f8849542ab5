// Reads PD's records of regions into a map.

import { type Clock, IoError } from "@sampan/env";
import { isSameEnd, isSameEpoch, type Region, type RegionId, RegionMap } from "../core/index.ts";
import type { Engine } from "../engine/engine.ts";
import * as metapb from "../proto/metapb.ts";
import { Pacer } from "./pacer.ts";
import { corrupt, regionPrefix, storePrefix, unfinishedRebuildKey } from "./records.ts";
import { fromRegionMessage } from "./region-message.ts";

/** Covers the key space until the first report. Every real region has a newer epoch. */
export const placeholder: Region = {
  id: 0,
  startKey: Buffer.alloc(0),
  endKey: null,
  epoch: { confVersion: 0, version: 0 },
  peers: [],
};

const blockBytes = 4_096;

/** Copies keys side by side. A decoded key is a view, which would keep its whole message in memory. */
export class RegionCopier {
  #block = Buffer.alloc(0);
  #used = 0;

  /** The copy shares the keys that have not changed since `known`. */
  copy({ endKey, epoch, id, peers, startKey }: Region, known: Region | null): Region {
    return {
      id,
      startKey: this.#key(startKey, known?.startKey ?? null),
      endKey: endKey && this.#key(endKey, known?.endKey ?? null),
      epoch,
      peers,
    };
  }

  #key(key: Uint8Array, known: Uint8Array | null): Uint8Array {
    if (known !== null && isSameEnd(known, key)) return known;
    if (this.#used + key.length > this.#block.length) {
      this.#block = Buffer.alloc(Math.max(blockBytes, key.length));
      this.#used = 0;
    }
    this.#block.set(key, this.#used);
    this.#used += key.length;
    return this.#block.subarray(this.#used - key.length, this.#used);
  }
}

/** Compares two states of one region. */
export function isSameRegion(a: Region | null, b: Region | null): boolean {
  if (a === null || b === null) return a === b;
  if (!isSameEpoch(a.epoch, b.epoch) || a.peers.length !== b.peers.length) return false;
  return a.peers.every(({ id, role, storeId }, at) => {
    const other = b.peers[at];
    return id === other?.id && role === other.role && storeId === other.storeId;
  });
}

export function isRegionRecord(key: Uint8Array): boolean {
  return key[2] === regionPrefix[2] && key[1] === regionPrefix[1] && key[0] === regionPrefix[0];
}

export function regionIdOf(key: Buffer): RegionId {
  return Number(key.readBigUInt64BE(regionPrefix.length));
}

export function decodeRegionRecord(key: Uint8Array, value: Uint8Array): Region {
  const decoded = metapb.Region.decode(value);
  if (!decoded.ok) throw corrupt(key, decoded.error.text);
  return fromRegionMessage(decoded.value);
}

export async function hasUnfinishedRebuild(engine: Engine): Promise<boolean> {
  return (await engine.get("raft", unfinishedRebuildKey, null)) !== null;
}

/** Fails with `corrupt` if the stored regions do not cover all keys, except during a rebuild. */
export async function readRegionMap(clock: Clock, engine: Engine): Promise<RegionMap> {
  const map = new RegionMap(placeholder);
  const copier = new RegionCopier();
  const pacer = new Pacer(clock);
  const rows = engine.iterate("raft", {
    lower: regionPrefix,
    upper: storePrefix,
    reverse: false,
    snapshot: null,
  });
  try {
    while (await rows.next()) {
      const region = copier.copy(decodeRegionRecord(rows.key, rows.value), null);
      map.overwrite(region.id, region);
      if (pacer.step()) await pacer.pause();
    }
  } finally {
    rows.close();
  }
  if (map.size > 1) map.overwrite(placeholder.id, null);
  // The leader either writes the remaining regions or deletes these.
  if (await hasUnfinishedRebuild(engine)) return map;
  const sorted = map.scan(placeholder.startKey, null, Number.POSITIVE_INFINITY);
  await pacer.each(sorted.entries(), ([at, { endKey }]) => {
    if (sorted.length === map.size && isSameEnd(endKey, sorted[at + 1]?.startKey ?? null)) return;
    throw new IoError("corrupt", "the stored regions do not cover all keys");
  });
  return map;
}
