// Generates flags from a role's settings table, and resolves the configuration from the file, the
// environment and the flags.

import type { Result } from "@sampan/env";
import {
  environmentNameOf,
  flagOf,
  type Layer,
  type ResolvedConfig,
  readEnvironment,
  readFileLayer,
  readFlags,
  resolveConfig,
  type SettingName,
  type SettingsTable,
  settings,
} from "@sampan/server/config";
import {
  agentSettings,
  type ResolvedAgentConfig,
  resolveAgentConfig,
} from "@sampan/server/config/agent";
import { kvSettings, type ResolvedKvConfig, resolveKvConfig } from "@sampan/server/config/kv";
import { type Command, Help, Option } from "commander";
import { CommandFailure } from "../failure.ts";
import { rejectSecretFlag } from "../secret-flag.ts";
import type { Terminal } from "../terminal.ts";
import { commonHeading, groupSettings } from "./settings-groups.ts";

/** Variables that the command line reads itself; they are not server settings. */
const commandVariables = [
  "SAMPAN_CONFIG",
  "SAMPAN_URL",
  "SAMPAN_ROCKSDB_ADDON",
  "SAMPAN_SENDFILE_ADDON",
  "SAMPAN_TRANSFER_ADDON",
  "SAMPAN_USER",
  "SAMPAN_PASSWORD",
  "SAMPAN_PASSWORD_FILE",
  "SAMPAN_JOIN_TOKEN",
];

export { settingNames } from "@sampan/server/config";

export type SettingsOptions = Readonly<Partial<Record<SettingName, string | true>>> & {
  readonly config?: string;
};

export type AgentSettingsOptions = Readonly<
  Partial<Record<keyof typeof agentSettings, string | true>>
> & { readonly config?: string };

export type KvSettingsOptions = Readonly<
  Partial<Record<keyof typeof kvSettings, string | true>>
> & { readonly config?: string };

export function addSettings(command: Command, names: readonly SettingName[]): Command {
  return addFlags(command, Object.fromEntries(names.map((name) => [name, settings[name]])));
}

/** Like `addSettings`, but the help shows only the first clause of each description. */
export function addBriefSettings(command: Command, table: SettingsTable): Command {
  command.option("--config <FILE>", "YAML configuration file");
  for (const [name, setting] of Object.entries(table)) {
    const [what = ""] = setting.description.replace(/\.$/, "").split(/; |: |\. (?=[A-Z`])/);
    const usual = `[default: ${defaultOf(setting)}]`;
    const description = `${uncapitalize(what)} ${usual}`.replaceAll("`", "");
    command.addOption(new Option(syntaxOf(name, setting), description));
  }
  return command.addHelpText("after", whereToSet);
}

const whereToSet = `
Each setting can also be set in the environment (--data is SAMPAN_DATA) or in
the --config file. See \`sampan docs configuration\`.`;

export function addAgentSettings(command: Command): Command {
  return addFlags(command, agentSettings);
}

/** Adds the settings of a store, without those of PD membership. */
export function addKvSettings(command: Command): Command {
  const { initialCluster, join, name, ...ofStore } = kvSettings;
  return addFlags(command, ofStore);
}

/** Adds the settings of a store that runs its own PD. */
export function addUpSettings(command: Command): Command {
  const { initialCluster, join, name, pd, ...ofNode } = kvSettings;
  return addFlags(command, ofNode);
}

export async function resolveSettings(
  terminal: Terminal,
  options: SettingsOptions,
): Promise<ResolvedConfig> {
  return required(resolveConfig(await readLayers(terminal, options, settings)));
}

export async function resolveAgentSettings(
  terminal: Terminal,
  options: AgentSettingsOptions,
): Promise<ResolvedAgentConfig> {
  return required(resolveAgentConfig(await readLayers(terminal, options, agentSettings)));
}

export async function resolveKvSettings(
  terminal: Terminal,
  options: KvSettingsOptions,
): Promise<ResolvedKvConfig> {
  return required(resolveKvConfig(await readLayers(terminal, options, kvSettings)));
}

function addFlags(command: Command, table: SettingsTable): Command {
  const add = (heading: string, flags: string, description: string) =>
    command.addOption(new Option(flags, description).helpGroup(heading));
  // Commander lists the groups in the order of their first options.
  for (const option of command.options) option.helpGroup(commonHeading);
  command.addHelpOption(new Option("-h, --help", "show help").helpGroup(commonHeading));
  add(commonHeading, "--config <FILE>", "YAML configuration file [SAMPAN_CONFIG]");
  for (const [heading, entries] of groupSettings(table)) {
    for (const [name, setting] of entries) {
      if (setting.flag) add(heading, syntaxOf(name, setting), descriptionOf(name, setting, table));
      else rejectSecretFlag(command, flagOf(name), secretSources(name));
    }
  }
  if (Object.keys(table).length > listedMax) shortenHelp(command);
  return command;
}

/** The help of a command with more settings lists only the common ones. */
const listedMax = 40;

function shortenHelp(command: Command): void {
  const whole = command.configureHelp();
  const headings = new Set(command.options.flatMap((option) => option.helpGroupHeading ?? []));
  headings.delete(commonHeading);
  const topics = [...headings].map((heading) => uncapitalize(heading.slice(0, -1))).join("; ");
  command.addOption(
    new Option("--help-all", `show all options, also those for: ${topics}`).helpGroup(
      commonHeading,
    ),
  );
  command.configureHelp({
    ...whole,
    formatItemList: (heading, items, help) =>
      headings.has(heading) ? [] : Help.prototype.formatItemList.call(help, heading, items, help),
  });
  command.on("option:help-all", () => command.configureHelp(whole).help());
}

async function readLayers(
  terminal: Terminal,
  options: Readonly<Record<string, string | true | undefined>> & { readonly config?: string },
  table: SettingsTable,
): Promise<readonly Layer[]> {
  const { environment } = terminal;
  const file = options.config ?? (environment["SAMPAN_CONFIG"] || undefined);
  const given = Object.keys(table).filter((name) => options[name] !== undefined);
  return [
    ...(file === undefined ? [] : [await readFileLayer(file, table)]),
    readEnvironment(environment, [...commandVariables, ...variablesOfOthers(table)], table),
    readFlags(Object.fromEntries(given.map((name) => [name, String(options[name])])), table),
  ];
}

/** Returns the variables of other roles, which may share one environment with this role. */
function variablesOfOthers(table: SettingsTable): string[] {
  const names = [settings, agentSettings, kvSettings].flatMap((each) => Object.keys(each));
  return names.filter((name) => !Object.hasOwn(table, name)).map(environmentNameOf);
}

function required<Value>(resolved: Result<Value, readonly string[]>): Value {
  if (!resolved.ok) throw new CommandFailure(resolved.error.join("\n"), 2);
  return resolved.value;
}

function syntaxOf(name: string, { kind }: SettingsTable[string]): string {
  return kind.name === "boolean"
    ? `${flagOf(name)} [true|false]`
    : `${flagOf(name)} <${kind.placeholder}>`;
}

/** Formats a description in the style of the help: lowercase clauses without a final period. */
function descriptionOf(name: string, setting: SettingsTable[string], table: SettingsTable): string {
  const clauses = setting.description.replace(/\.$/, "").split(/\. (?=[A-Z`])/);
  const text = clauses.map(uncapitalize).join("; ");
  const otherwise = `[${environmentNameOf(name)}, default: ${defaultOf(setting)}]`;
  return withFlagNames(`${text} ${otherwise}`, name, table);
}

/** Descriptions name other settings as the file does. A secret has a variable, but no flag. */
function withFlagNames(text: string, own: string, table: SettingsTable): string {
  return text.replace(/`([^`]*)`/g, (_, name: string) => {
    if (name === own || !Object.hasOwn(table, name)) return name;
    return table[name]?.flag === true ? flagOf(name) : environmentNameOf(name);
  });
}

/** Leaves abbreviations such as HTTPS and S3 as they are. */
function uncapitalize(clause: string): string {
  return clause.replace(/^[A-Z](?![a-z]*[A-Z\d])/, (letter) => letter.toLowerCase());
}

function defaultOf(setting: SettingsTable[string]): string | null {
  return setting.shortDefault ?? setting.default ?? setting.absent;
}

function secretSources(name: string): string {
  return `in ${environmentNameOf(name)}, or in a file with ${flagOf(`${name}File`)}`;
}
