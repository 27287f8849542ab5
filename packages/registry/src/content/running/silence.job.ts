// Ends protections: drops the nodes that have been silent for too long, later the records of that, and the
// records of images that have stopped.

import { type Env, ok } from "@sampan/env";
import type { Store } from "@sampan/kv/txn";
import { isReadOnly, type Loop, loop, readAge, runTransaction } from "../../base/index.ts";
import {
  allDroppedNodes,
  droppedAfterMs,
  droppedNodes,
  droppedShownMs,
  dropSilentNode,
  timedNodes,
} from "./silence.store.ts";
import { releaseStopped } from "./stopped.store.ts";

const everyMs = 10 * 60_000;

export const silenceLoop = (env: Env, store: Store): Loop =>
  loop({
    name: "removal of silent nodes",
    effects: ["deletes-by-rule"],
    everyMs,
    delayMs: everyMs,
    async run(signal) {
      await releaseStopped(env.clock, store, signal);
      await dropSilentNodes(env, store, signal);
    },
  });

/** A commit that fails is left to the next call. */
export async function dropSilentNodes(env: Env, store: Store, signal: AbortSignal): Promise<void> {
  const { clock } = env;
  if (await isReadOnly(store)) return;
  for await (const node of timedNodes(clock, store)) {
    if (signal.aborted) return;
    if (node.silentMs < droppedAfterMs) continue;
    const dropped = await dropSilentNode(store, node, clock.now());
    if (!dropped.ok || !dropped.value || node.images === 0) continue;
    const { source, name, images } = node;
    const fields = { source, node: name, images };
    env.log.warn("dropped a silent node; its images no longer count as running", fields);
  }
  for await (const node of allDroppedNodes(store)) {
    if (signal.aborted) return;
    if ((await readAge(clock, store, [node.droppedMs])) < droppedShownMs) continue;
    await runTransaction<void, never>(store, async (transaction) =>
      ok(droppedNodes.delete(transaction, node)),
    );
  }
}
