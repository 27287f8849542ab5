// Checks the containers' command lines and SAMPAN_ variables against the program itself.

import { join } from "node:path";
import type { Result } from "@sampan/env";
import {
  flagOf,
  type Layer,
  readEnvironment,
  readFlags,
  resolveConfig,
  type SettingsTable,
  settings,
} from "@sampan/server/config";
import { agentSettings, resolveAgentConfig } from "@sampan/server/config/agent";
import { kvSettings, resolveKvConfig } from "@sampan/server/config/kv";
import { run } from "../../harness/command.ts";
import { root } from "../../harness/root.ts";
import { type Container, type Manifest, titleOf, workloadsOf } from "./manifests.ts";

interface Role {
  readonly table: SettingsTable;
  resolve(layers: readonly Layer[]): Result<unknown, readonly string[]>;
}

const roles: Readonly<Record<string, Role>> = {
  "serve registry": { table: settings, resolve: resolveConfig },
  "serve supernode": { table: settings, resolve: resolveConfig },
  "serve agent": { table: agentSettings, resolve: resolveAgentConfig },
  "agent join": { table: agentSettings, resolve: resolveAgentConfig },
  "serve kv": { table: kvSettings, resolve: resolveKvConfig },
  "serve pd": { table: kvSettings, resolve: resolveKvConfig },
};

const program = join(root, "packages/cli/bin/sampan.cjs");

/** Stands in for what Kubernetes fills in. It is a valid name, host, password and token. */
const placeholder = "filled-in-by-kubernetes";

/** Returns one line for each command, flag, variable or value that Sampan would not accept. */
export type CommandCheck = (manifests: readonly Manifest[]) => Promise<string[]>;

/** Returns the help with all options. A server's `--help` has only the common ones. */
async function readHelp(words: readonly string[]): Promise<string> {
  const print = (flag: string) => run(process.execPath, [program, ...words, flag]);
  const help = await print("--help");
  return help.includes("--help-all") ? print("--help-all") : help;
}

export function createCommandCheck(): CommandCheck {
  const helps = new Map<string, string>();

  async function check(container: Container, podName: string): Promise<string[]> {
    // A container with its own command does not run Sampan.
    if (container.command !== undefined) return [];
    const args = (container.args ?? []).map((arg) => expand(arg, podName));
    const firstFlag = args.findIndex((arg) => arg.startsWith("-"));
    const words = firstFlag === -1 ? args : args.slice(0, firstFlag);
    const command = words.join(" ");
    const help = helps.get(command) ?? (await readHelp(words));
    helps.set(command, help);
    if (help.split("\n")[0]?.includes("[command]")) return [`there is no command ${command}`];

    const flags = flagsOf(args);
    const variables = variablesOf(container, podName);
    const role = roles[command];
    const unknown = [...flags.keys(), ...Object.keys(variables)].filter(
      (name) => !new RegExp(`(${name}|${asFlag(name)})(?![\\w-])`).test(help),
    );
    const problems = unknown.map((name) => `${name} is not in the help of ${command}`);
    if (role === undefined) return problems;
    const given = Object.keys(role.table).map((name) => [name, flags.get(flagOf(name))]);
    const resolved = role.resolve([
      readEnvironment(variables, Object.keys(variables), role.table),
      readFlags(Object.fromEntries(given), role.table),
    ]);
    return resolved.ok ? problems : [...problems, ...resolved.error];
  }

  return async (manifests) => {
    const problems: string[] = [];
    for (const { manifest, containers } of workloadsOf(manifests)) {
      for (const container of containers) {
        const found = await check(container, `${manifest.metadata.name}-0`);
        problems.push(...found.map((it) => `${titleOf(manifest)}: ${it}`));
      }
    }
    return problems;
  };
}

/** Returns the SAMPAN_ variables as the process sees them. */
export function variablesOf(container: Container, podName: string): Record<string, string> {
  const own = (container.env ?? []).filter(({ name }) => name.startsWith("SAMPAN_"));
  return Object.fromEntries(
    own.map(({ name, value }) => [name, expand(value ?? placeholder, podName)]),
  );
}

/** The help of some roles lists only the flag of each setting. */
function asFlag(variable: string): string {
  return variable.replace("SAMPAN_", "--").replaceAll("_", "-").toLowerCase();
}

function flagsOf(args: readonly string[]): Map<string, string> {
  const flags = new Map<string, string>();
  for (const [index, arg] of args.entries()) {
    const [, name, value] = /^(--[^=]+)(?:=(.*))?$/s.exec(arg) ?? [];
    const next = args[index + 1];
    if (name !== undefined)
      flags.set(name, value ?? (next?.startsWith("-") === false ? next : "true"));
  }
  return flags;
}

/** Kubernetes replaces `$(NAME)` with a variable, and `$$` with `$`. */
function expand(text: string, podName: string): string {
  const known: Record<string, string> = {
    $$: "$",
    "$(POD_NAME)": podName,
    "$(NODE_IP)": "192.0.2.1",
  };
  return text.replace(/\$\$|\$\(\w+\)/g, (match) => known[match] ?? placeholder);
}
