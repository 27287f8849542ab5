// Decides what a process must record after it has compared the store with its evidence.

import type { Epoch } from "../../core/epoch.ts";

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

export function successorOf(
  stored: Epoch,
  { known }: Position,
  { timeline }: Observation,
  { id, nowMs }: { readonly id: string; readonly nowMs: number },
): Epoch {
  const earlier = new Set([stored.id, known?.id ?? stored.id, ...(stored.earlier ?? [])]);
  return {
    id,
    loss: stored.loss,
    timeline,
    earlier: [...earlier].slice(0, earlierMax),
    keepsBeforeMs: Math.max(nowMs, stored.keepsBeforeMs ?? 0),
  };
}
