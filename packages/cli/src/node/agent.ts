// `sampan agent`: the P2P agent, which is the registry mirror for this node's container runtimes.

import type { Command } from "commander";
import type { Terminal } from "../terminal.ts";
import { addCache } from "./cache.ts";
import { addDoctor } from "./doctor/doctor.ts";
import { addJoin } from "./join.ts";
import { addSetup } from "./setup.ts";
import { addWatchLayers } from "./stargz/watch.ts";

export function addAgent(program: Command, terminal: Terminal): Command {
  const agent = program
    .command("agent")
    .summary("run and configure the P2P agent on this node")
    .description(
      "Run and configure the P2P agent on this node. Container runtimes use the agent as a " +
        "registry mirror. It downloads images from other nodes and shares them in turn.",
    );
  addJoin(agent, terminal);
  addSetup(agent, terminal);
  addDoctor(agent, terminal);
  addWatchLayers(agent, terminal);
  addCache(agent, terminal, "agent");
  return agent;
}
