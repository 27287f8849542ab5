// `sampan swarm evict`: bans a node from its cluster, or lifts the ban.

import { type SettingsTable, settings } from "@sampan/server/config";
import type { Command } from "commander";
import { CommandFailure } from "../failure.ts";
import { dataPath } from "../host/data-path.ts";
import {
  addBriefSettings,
  resolveSettings,
  type SettingsOptions,
} from "../host/settings-options.ts";
import { printJson } from "../output.ts";
import type { Terminal } from "../terminal.ts";
import { supernodeOption } from "./admin-port.ts";
import { listLinkedNodes } from "./linked-nodes.ts";

type EvictOptions = SettingsOptions & {
  readonly admin: string;
  readonly undo?: boolean;
  readonly json?: boolean;
};

const evictSettings = {
  data: { ...settings.data, description: "The supernode's data directory." },
} satisfies SettingsTable;

export function addEvict(swarm: Command, terminal: Terminal): void {
  const evict = swarm
    .command("evict")
    .summary("evict a node from the cluster")
    .description(
      "Evict a node. The supernode disconnects it and rejects it from then on, and its " +
        "container runtimes pull from the upstream registries. Run this on the supernode's " +
        "machine; the supernode can keep running.",
    )
    .argument(
      "<NODE>",
      "the node ID from `sampan swarm nodes`; a prefix is enough for a connected node",
    )
    .option("--undo", "allow an evicted node to connect again")
    .addOption(supernodeOption())
    .option("--json", "print JSON")
    .action((node: string, options: EvictOptions) => changeNode(terminal, node, options));
  addBriefSettings(evict, evictSettings);
  evict.addHelpText("after", notes);
}

const notes = `
The other supernodes follow within seconds. The token with which the node
joined stops working.

Examples:
  sampan swarm evict 3f9a
  sampan swarm evict --undo 3f9a`;

async function changeNode(terminal: Terminal, node: string, options: EvictOptions): Promise<void> {
  const { admin, json = false, undo = false } = options;
  const { config } = await resolveSettings(terminal, options);
  const { changeEviction } = await import("@sampan/server/roles/eviction");
  const changed = await changeEviction({
    node,
    undo,
    dataDirectory: dataPath(config.data, terminal.environment).path,
    linked: async () => (await listLinkedNodes(admin)).map((linked) => linked.node),
  });
  if (!changed.ok) throw new CommandFailure(changed.error);
  if (json) printJson(terminal, { node: changed.value, evicted: !undo });
  else terminal.out(`${changed.value} ${undo ? "is no longer evicted" : "is evicted"}\n`);
}
