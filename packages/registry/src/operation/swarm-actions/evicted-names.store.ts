// The names of evicted nodes. A supernode keeps only their IDs, and forgets a name after the node has left.

import { ok } from "@sampan/env";
import type { Reader, Store } from "@sampan/kv/txn";
import { json, runTransaction, table, text } from "../../base/index.ts";
import { swarmAgents } from "../swarm-blocks/agents.store.ts";

export const evictedNames = table({
  prefix: ["blocks", 22],
  key: text,
  value: json<{ readonly name: string }>(),
  name: "the name of the evicted node",
  ifDamaged: "absent",
  repair: "delete",
});

/** A node that was evicted on a supernode's machine has a name while it is among the reported agents. */
export async function findNodeNames(
  reader: Reader,
  ids: readonly string[],
): Promise<(string | undefined)[]> {
  const [evicted, agents] = await Promise.all([
    evictedNames.getMany(reader, ids),
    swarmAgents.getMany(reader, ids),
  ]);
  return ids.map((_, at) => (evicted[at] ?? agents[at])?.name);
}

/** Records an eviction or a readmission, and returns the node's name if it is known. */
export async function recordEviction(
  store: Store,
  change: { readonly node: string; readonly isEvicted: boolean; readonly name: string | undefined },
): Promise<string | undefined> {
  const { node, isEvicted } = change;
  const recorded = await runTransaction<string | undefined, never>(store, async (transaction) => {
    const name = change.name ?? (await findNodeNames(transaction, [node]))[0];
    // The audit log records only a request that writes, so an unknown name is a write too.
    if (isEvicted && name !== undefined) evictedNames.put(transaction, node, { name });
    else evictedNames.delete(transaction, node);
    return ok(name);
  });
  // The supernodes have made the change, so the lack of a name must not fail the request.
  return recorded.ok ? recorded.value : change.name;
}
