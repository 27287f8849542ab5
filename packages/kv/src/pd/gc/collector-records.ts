// What PD's collector stores. The property names are the stored names.

import type { LeapHistory } from "@sampan/env";
import { tryParseJson } from "@sampan/env/parse";
import { collectorLifeTimeMs } from "../../core/collection.ts";
import { physicalMs } from "../../core/index.ts";
import type { Engine } from "../../engine/engine.ts";
import { createWriteBatch } from "../../engine/write-batch.ts";
import { corrupt, gcOwnerKey, gcProgressKey } from "../records.ts";
import type { SafePoints } from "./safe-points.ts";

/** This rarely changes, and a rebuild of PD restores it. */
export interface Ownership {
  /** `unknown` is a program that advanced the safe point before PD kept this record. */
  readonly owner: "pd" | "other-program" | "unknown";
  /** The longest life time that the registries last asked for. It also applies while they are stopped. */
  readonly registryLifeTimeMs: number;
}

export interface Progress {
  /** For how long PD has run since it began to manage GC, or since a restore. */
  readonly ranMs: number;
  readonly timestamps: LeapHistory | null;
}

/** While a registry of 0.6.0 collects, its service safe point is at most this far ahead. */
const registryLeadMsMax = 10 * 60_000;

export async function readOwnership(engine: Engine): Promise<Ownership | null> {
  return await readJson<Ownership>(engine, gcOwnerKey);
}

export async function readProgress(engine: Engine): Promise<Progress> {
  return (await readJson<Progress>(engine, gcProgressKey)) ?? { ranMs: 0, timestamps: null };
}

export function writeOwnership(engine: Engine, ownership: Ownership): Promise<void> {
  return writeJson(engine, gcOwnerKey, ownership);
}

export function writeProgress(engine: Engine, progress: Progress): Promise<void> {
  return writeJson(engine, gcProgressKey, progress);
}

/** Judges the records of release 0.6.0, in which expired service safe points are evidence too. */
export function inferOwnership(safePoints: SafePoints): Ownership {
  const { txn } = safePoints;
  const barriers = safePoints.storedBarriers();
  const registries = barriers.filter(({ id }) => collectorLifeTimeMs(id) !== null);
  const isHeld = barriers.some(({ timestamp }) => timestamp === txn);
  const isByRegistry = registries.some(
    ({ timestamp }) =>
      isHeld || Math.abs(physicalMs(timestamp) - physicalMs(txn)) <= registryLeadMsMax,
  );
  return {
    owner: txn === 0n || isByRegistry ? "pd" : "unknown",
    registryLifeTimeMs: longestLifeTimeMs(barriers),
  };
}

/** Returns 0 if no barrier is a registry's. */
export function longestLifeTimeMs(barriers: readonly { readonly id: string }[]): number {
  return Math.max(0, ...barriers.map(({ id }) => collectorLifeTimeMs(id) ?? 0));
}

async function readJson<Value>(engine: Engine, key: Buffer): Promise<Value | null> {
  const record = await engine.get("raft", key, null);
  if (record === null) return null;
  const value = tryParseJson(record.toString());
  if (typeof value !== "object" || value === null) throw corrupt(key, "expected a JSON object");
  return value as Value;
}

function writeJson(engine: Engine, key: Buffer, value: object): Promise<void> {
  const batch = createWriteBatch();
  batch.put("raft", key, Buffer.from(JSON.stringify(value)));
  return engine.write(batch, { sync: true });
}
