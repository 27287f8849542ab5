// Finds the nodes that have stopped reporting, and drops them from the inventory. Silence does not mean
// that their containers have stopped, so their images stay protected until then.

import { type Clock, ok, type Result } from "@sampan/env";
import type { Reader, Store } from "@sampan/kv/txn";
import { confirmEveryMs } from "@sampan/oci/model";
import {
  type CommitFailure,
  fields,
  json,
  runTransaction,
  snapshotPerRead,
  type Table,
  table,
  text,
  withSnapshot,
} from "../../base/index.ts";
import { readListened } from "./listening.store.ts";
import { removeNode } from "./reports.store.ts";
import { type NodeId, type ReportedNode, reportedNodes } from "./tables.store.ts";

const dayMs = 24 * 3_600_000;
/** A stored confirmation may be almost two intervals old, and a node may miss one. */
export const silentAfterMs = 3 * confirmEveryMs;
export const droppedAfterMs = 7 * dayMs;
/** How long a dropped node is a finding. */
export const droppedShownMs = 3 * dayMs;

const nodesPage = { limit: 1_000 };

export interface DroppedNode {
  readonly name: string;
  readonly droppedMs: number;
}

/** The nodes that were dropped for their silence while they had images. */
export const droppedNodes: Table<NodeId, DroppedNode> = table({
  prefix: ["running", 11],
  key: fields({ source: text, node: text }),
  value: json<DroppedNode>(),
  name: "the dropped node",
  ifDamaged: "absent",
  repair: "delete",
});

export interface TimedNode extends NodeId, ReportedNode {
  /** Without the time in which no registry ran, and without leaps of the clock. */
  readonly silentMs: number;
}

export async function* timedNodes(clock: Clock, store: Store): AsyncGenerator<TimedNode> {
  const { listenedMs, ages } = await withSnapshot(store, (reader) => readListened(clock, reader));
  const read = snapshotPerRead(store);
  for await (const page of reportedNodes.readable.pages(read, reportedNodes.range(), nodesPage)) {
    for (const { id, value } of page)
      yield { ...id, ...value, silentMs: listenedMs(value.confirmedMs) };
  }
  await ages.save(store);
}

export async function* allDroppedNodes(store: Store): AsyncGenerator<NodeId & DroppedNode> {
  const read = snapshotPerRead(store);
  for await (const page of droppedNodes.pages(read, droppedNodes.range(), nodesPage))
    yield* page.map(({ id, value }) => ({ ...id, ...value }));
}

export function hasReturned(reader: Reader, nodes: readonly NodeId[]): Promise<boolean[]> {
  return reportedNodes.hasMany(reader, nodes);
}

/** Returns false, and changes nothing, if the node has reported since it was read. */
export function dropSilentNode(
  store: Store,
  node: TimedNode,
  nowMs: number,
): Promise<Result<boolean, CommitFailure>> {
  return runTransaction<boolean, never>(store, async (transaction) => {
    const stored = await reportedNodes.readable.get(transaction, node);
    if (stored?.confirmedMs !== node.confirmedMs) return ok(false);
    await removeNode(transaction, node);
    if (stored.images > 0)
      droppedNodes.put(transaction, node, { name: stored.name, droppedMs: nowMs });
    return ok(true);
  });
}

/** Removes the node's images and its findings. */
export function forgetNode(store: Store, id: NodeId): Promise<Result<null, CommitFailure>> {
  return runTransaction<null, never>(store, async (transaction) => {
    await removeNode(transaction, id);
    droppedNodes.delete(transaction, id);
    return ok(null);
  });
}
