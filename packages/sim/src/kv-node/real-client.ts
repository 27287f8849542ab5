// The client that programs use (kv/client), in the place of the rough one: the same contract, the same
// network. Raw keys stay with the rough one: a put that is sent again may undo what came in between.

import type { Env } from "@sampan/env";
import { openClient, type Transport } from "@sampan/kv/client";
import type { NodeTarget, TargetOptions } from "./target.ts";

/** The placement driver's, which names itself and the store so (node.ts). */
const nodeEndpoints = ["pd:2379"];
/** Short, so that clients do something else when a node stays away. */
const patienceMs = 5_000;

interface RealClientOptions extends TargetOptions {
  /** Absent: of a single node. */
  readonly endpoints?: readonly string[];
}

export async function withRealClient(
  env: Env,
  transport: Transport,
  rough: NodeTarget,
  { endpoints = nodeEndpoints, node }: RealClientOptions,
): Promise<NodeTarget> {
  const options = { endpoints, patienceMs, replicaRead: "mixed" } as const;
  const keyspace = node.apiVersion === "v2" ? { keyspace: "DEFAULT" } : {};
  for (;;) {
    try {
      const client = await openClient(env, { transport }, { ...options, ...keyspace });
      return { ...rough, store: client.store() };
    } catch {
      // Nobody answers before the node is up.
      await env.clock.sleep(100);
    }
  }
}
