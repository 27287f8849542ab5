// Corrects a node's state in a roll-out with the list of the images that its runtime has.

import type { NodeRow } from "./node-rows.ts";

type Row = Omit<NodeRow, "node">;

interface RuntimeFacts {
  readonly has: boolean;
  /** True if the runtime's previous list had the image. */
  readonly had: boolean;
  /** It has the same base as the row's start. */
  readonly nowMs: number;
}

/** A runtime lists an image only after it has unpacked it. */
const unpackMsMax = 5 * 60_000;
const unreported = { startMs: 0, durationMs: 0, movedBytes: 0 };

/** Null means that the node has not pulled the image. Returns `row` itself if that is right. */
export function correctedRow(row: Row | null, { had, has, nowMs }: RuntimeFacts): Row | null {
  if (row?.state === "pulling") return row;
  if (row === null || row.state === "failed" || row.cause === "preheated")
    return has ? { ...unreported, ...row, state: "done", cause: "in-runtime", percent: 100 } : row;
  const mayBeUnpacking =
    !had && row.cause !== "in-runtime" && nowMs - row.startMs - row.durationMs < unpackMsMax;
  return has || mayBeUnpacking ? row : null;
}

/** Returns true if the row comes only from the runtime's list. */
export function isUnreported({ cause, durationMs, movedBytes }: Row): boolean {
  return cause === "in-runtime" && durationMs === 0 && movedBytes === 0;
}
