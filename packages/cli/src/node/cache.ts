// `sampan agent cache` and `sampan supernode cache`: list and remove a node's cached items.

import { formatBytes } from "@sampan/env/parse";
import { settings } from "@sampan/server/config";
import { agentSettings } from "@sampan/server/config/agent";
import type { CacheLocation } from "@sampan/server/roles/agent";
import type { Command } from "commander";
import { CommandFailure } from "../failure.ts";
import { agentDataPath, dataPath } from "../host/data-path.ts";
import {
  type AgentSettingsOptions,
  addBriefSettings,
  resolveAgentSettings,
  resolveSettings,
  type SettingsOptions,
} from "../host/settings-options.ts";
import { printJson, printTable } from "../output.ts";
import type { Terminal } from "../terminal.ts";

type Role = CacheLocation["role"];
type CacheOptions = SettingsOptions &
  AgentSettingsOptions & {
    readonly json?: boolean;
    readonly all?: boolean;
    readonly wait?: boolean;
  };

const waitMs = 15_000;
const shownDigits = 12;
/** The IDs of two deltas from the same layer have the same first 24 digits. */
const shownDeltaDigits = 32;

export function addCache(parent: Command, terminal: Terminal, role: Role): void {
  const cache = parent
    .command("cache")
    .summary("list and remove cached items")
    .description(`List and remove the ${role}'s cached items. Run this on the ${role}'s machine.`);
  const list = cache
    .command("list")
    .summary("list cached items")
    .description("List the cached items, most recently used first.")
    .action((options: CacheOptions) => listItems(terminal, role, options));
  const remove = cache
    .command("remove")
    .summary("remove cached items")
    .description(
      `Remove items from the cache while the ${role} keeps running. Other nodes keep their ` +
        "copies, and the next pull downloads the item again.",
    )
    .argument("[DIGEST...]", "digests from `cache list`; a unique prefix is enough")
    .option("--all", "remove every item")
    .option("--no-wait", "request the removal without waiting for it")
    .action((items: string[], options: CacheOptions) =>
      removeItems(terminal, role, items, options),
    );
  const { data } = role === "agent" ? agentSettings : settings;
  for (const [command, example] of [
    [list, "list"],
    [remove, "remove sha256:4f2a9c"],
  ] as const) {
    command.option("--json", "print JSON");
    addBriefSettings(command, { data: { ...data, description: `The ${role}'s data directory.` } });
    command.addHelpText("after", `\nExamples:\n  sampan ${role} cache ${example}`);
  }
}

async function locate(terminal: Terminal, role: Role, options: CacheOptions) {
  const [resolve, pathOf] =
    role === "agent" ? [resolveAgentSettings, agentDataPath] : [resolveSettings, dataPath];
  const { config } = await resolve(terminal, options);
  return { role, dataDirectory: pathOf(config.data, terminal.environment).path };
}

async function listItems(terminal: Terminal, role: Role, options: CacheOptions): Promise<void> {
  const { listCache } = await import("@sampan/server/roles/agent");
  const items = await listCache(await locate(terminal, role, options));
  if (!items.ok) throw new CommandFailure(items.error);
  if (options.json === true) return printJson(terminal, items.value);
  const rows = items.value.map((item) => [
    item.digest.slice(
      0,
      item.digest.indexOf(":") + 1 + (item.type === "delta" ? shownDeltaDigits : shownDigits),
    ),
    item.type,
    `${formatBytes(item.bytes)}${item.complete ? "" : " (partial)"}`,
    item.lastUsed.replace(/\.\d+/, ""),
    item.names.join(", ") || "-",
  ]);
  printTable(terminal, ["DIGEST", "TYPE", "SIZE", "LAST USED", "NAMES"], rows);
}

async function removeItems(
  terminal: Terminal,
  role: Role,
  names: readonly string[],
  options: CacheOptions,
): Promise<void> {
  const { all = false, json = false, wait = true } = options;
  if (all === names.length > 0) throw new CommandFailure("specify either digests or --all");
  const { removeFromCache } = await import("@sampan/server/roles/agent");
  const removal = await removeFromCache({
    ...(await locate(terminal, role, options)),
    items: all ? "all" : names,
    waitMs: wait ? waitMs : 0,
  });
  if (!removal.ok) throw new CommandFailure(removal.error);
  const { pending, removed } = removal.value;
  if (json) printJson(terminal, removal.value);
  else {
    for (const digest of removed) terminal.out(`removed ${digest}\n`);
    for (const digest of pending) terminal.out(`pending ${digest}\n`);
  }
  if (wait && pending.length > 0) {
    throw new CommandFailure(
      `the ${role} is not running, or the pending items are being downloaded; it will remove ` +
        "them when it can",
    );
  }
}
