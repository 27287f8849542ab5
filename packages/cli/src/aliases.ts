// What users type from habit: the short command names of docker and kubectl, --yes on any deletion,
// and the forms of other scanners.

import type { Command } from "commander";

const verbAliases: ReadonlyMap<string, string> = new Map([
  ["list", "ls"],
  ["delete", "rm"],
  ["remove", "rm"],
]);

export const nounAliases: ReadonlyMap<string, string> = new Map([
  ["repository", "repo"],
  ["artifact", "image"],
]);

/** Adds the aliases to a complete command tree. */
export function addAliases(program: Command): void {
  aliasChildren(program, nounAliases);
}

function aliasChildren(parent: Command, aliases: ReadonlyMap<string, string>): void {
  const wanted = parent.commands.map((command) => aliases.get(command.name()));
  for (const [index, command] of parent.commands.entries()) {
    const alias = wanted[index];
    // In a group with both `delete` and `remove`, `rm` could mean either.
    if (alias !== undefined && wanted.indexOf(alias) === wanted.lastIndexOf(alias)) {
      command.alias(alias);
    }
    aliasChildren(command, verbAliases);
  }
}

/** Lets a script pass --yes to every deletion, whether or not it asks for confirmation. */
export function acceptYes(command: Command): void {
  for (const child of command.commands) acceptYes(child);
  if (!["delete", "remove", "revoke"].includes(command.name())) return;
  if (command.options.some(({ long }) => long === "--yes")) return;
  command.option("--yes", "accepted for scripts; this command never prompts");
}

/**
 * Reads `scan IMAGE` as `scan run IMAGE`, and `--version` in a package search as `--versions`.
 * The latter cannot be an alias, because the program's own `--version` would take it first.
 */
export function expandScanHabits(argv: readonly string[]): string[] {
  const [noun, verb = "", ...rest] = argv;
  if (noun !== "scan") return [...argv];
  if (/^[^-].*\//.test(verb)) return [noun, "run", verb, ...rest];
  if (verb !== "affected" || !rest.some((word) => word.startsWith("--package"))) return [...argv];
  return argv.map((word) => word.replace(/^--version(?==|$)/, "--versions"));
}
