// The former spellings of flags. They work like the current ones, but the help does not show them.

import type { EventEmitter } from "node:events";
import { type Command, Option } from "commander";
import { pathOf } from "./root-command.ts";

/**
 * A former spelling works in every command that has the current one. `within` limits it to some
 * commands, if the word has another meaning elsewhere.
 */
export const renamedFlags: readonly (readonly [
  former: string,
  current: string,
  within?: RegExp,
])[] = [
  ["--repositories", "--repository"],
  ["--tags", "--tag"],
  ["--except-repositories", "--exclude-repository"],
  ["--except-tags", "--exclude-tag"],
  ["--ca", "--ca-file"],
  ["--ca-certificate", "--ca-file"],
  ["--cert", "--client-certificate"],
  ["--key", "--client-key", /^sampan kv /],
  ["--from", "--start", /^sampan kv /],
  ["--to", "--end", /^sampan kv (?!restore)/],
  ["--speed", "--rate-limit"],
  ["--proxy-speed", "--proxy-rate-limit"],
  ["--events", "--event"],
  ["--name", "--match", / list$/],
  ["--vendor", "--type", /^sampan preheat-instance /],
];

/** Adds the former spellings to a command and all its subcommands. */
export function addFlagAliases(command: Command): void {
  for (const [former, current, within] of renamedFlags) {
    const option = command.options.find(({ long }) => long === current);
    if (option === undefined || within?.test(pathOf(command)) === false) continue;
    if (command.options.some(({ long }) => long === former)) continue;
    const alias = new Option(`${former} <VALUE>`).hideHelp();
    command.addOption(alias);
    // Commander has no aliases for options. It emits an event for each, which is passed on here.
    const events = command as unknown as EventEmitter;
    events.removeAllListeners(`option:${alias.name()}`);
    events.on(`option:${alias.name()}`, (value) => events.emit(`option:${option.name()}`, value));
  }
  for (const child of command.commands) addFlagAliases(child);
}
