// Decides what a process must record after it has compared the store with its evidence.

import type { Epoch, Loss } from "../../base/index.ts";

export interface Position {
  /** The epoch that the process was in, with the timeline that it saw. Null at its start. */
  readonly known: Pick<Epoch, "id" | "timeline"> | null;
  /** The rate limit has postponed the end of the known epoch. The reason may no longer be visible. */
  readonly owesEpoch: boolean;
}

export interface Observation {
  readonly timeline: string | undefined;
  /** The most important kind of commit that the store certainly lacks. */
  readonly lost: "change" | "housekeeping" | null;
}

/** A process that misses more epochs than this begins another, which is harmless. */
const earlierMax = 16;

export function needsNewEpoch(
  stored: Epoch,
  { known, owesEpoch }: Position,
  { timeline, lost }: Observation,
): boolean {
  if (stored.isOver === true) return true;
  const before = stored.timeline ?? known?.timeline;
  // Processes can see different timelines, for example with different privileges. Each acts only when
  // its own view changes, or they would replace each other's epoch without end.
  const isNews = timeline !== undefined && timeline !== known?.timeline;
  if (isNews && before !== undefined && before !== timeline) return true;
  if (known === null || known.id === stored.id) return owesEpoch || lost !== null;
  // Either another registry has noticed first, or the store has lost the known epoch too.
  return stored.earlier?.includes(known.id) !== true;
}

/**
 * Adds lost changes to the loss that the store has, if any. A timestamp is undefined if it is unknown,
 * and the end of the whole loss then is too.
 */
export function withLostChanges(
  stored: Loss | null,
  commitTs: readonly (bigint | undefined)[],
  nowMs: number,
): Loss {
  const evidence = "it lacks changes that it had confirmed to a registry";
  const loss = stored ?? { noticedMs: nowMs, evidence, lastTs: "0" };
  if (loss.lastTs === undefined) return loss;
  let lastTs = BigInt(loss.lastTs);
  for (const each of commitTs) {
    if (each === undefined) return { ...loss, lastTs: undefined };
    if (each > lastTs) lastTs = each;
  }
  return { ...loss, lastTs: String(lastTs) };
}

export function successorOf(
  stored: Epoch,
  { known }: Position,
  { timeline }: Observation,
  { id, nowMs }: { readonly id: string; readonly nowMs: number },
): Epoch {
  const earlier = new Set([stored.id, known?.id ?? stored.id, ...(stored.earlier ?? [])]);
  return {
    id,
    // The timestamps of two histories cannot be compared, so an earlier loss has no known end any more.
    loss: stored.loss && { ...stored.loss, lastTs: undefined },
    timeline,
    earlier: [...earlier].slice(0, earlierMax),
    keepsBeforeMs: Math.max(nowMs, stored.keepsBeforeMs ?? 0),
  };
}
