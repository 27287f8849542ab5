// Makes the agents a source of the inventory of running images.

import type { Env } from "@sampan/env";
import type { Store } from "@sampan/kv/txn";
import type { Feature } from "../../access/index.ts";
import { createSupernodes, type JobPorts } from "../swarm-actions/supernodes.ts";
import { type FeedReader, remoteFeed } from "./feed-reader.ts";
import { followSupernodes } from "./follow.job.ts";

interface RunningAgentsDeps {
  readonly store: Store;
  readonly jobPorts?: JobPorts | undefined;
}

export function createRunningAgentsFeature(
  env: Env,
  { store, jobPorts }: RunningAgentsDeps,
): Feature {
  if (jobPorts === undefined) return { routes: [] };
  // The built-in supernode is read from memory, so that following it costs nothing without agents.
  const builtIn: FeedReader = {
    name: "built-in",
    changes: async (cursor) => jobPorts.builtInFeed?.()?.changes(cursor) ?? null,
    lists: async (nodes) => jobPorts.builtInFeed?.()?.lists(nodes) ?? null,
  };
  const remote = createSupernodes(env, { ...jobPorts, builtIn: () => null }).ports();
  return { routes: [], loops: followSupernodes(env, store, [builtIn, ...remote.map(remoteFeed)]) };
}
