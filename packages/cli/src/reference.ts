// Renders docs/reference/commands.md from commander's command tree, so that it matches the help.

import type { Command, Option } from "commander";
import { loginHelp } from "./admin/client/server-options.ts";
import { pathOf } from "./root-command.ts";

export function renderCommands(program: Command): string {
  const nouns = visible(program);
  const index = nouns.map((noun) => `- [\`${noun.name()}\`](#${noun.name()}): ${noun.summary()}`);
  return [opening, ...index, ...nouns.flatMap(nounSection)].join("\n").concat("\n");
}

const opening = `# Commands

<!-- Generated from packages/cli/src/ by: npm test -- --rewrite cli/src/reference -->

Commands have the form \`sampan NOUN VERB\`, and each one accepts \`--help\`. These shared options are not
repeated below:

- \`--json\` prints JSON. List and show commands print the full objects from the server's API.
- \`-q\`, \`--quiet\` prints only names, IDs or the new secret, one per line, for use in scripts.
- \`--url URL\` (\`SAMPAN_URL\`) selects the server. The default is the server of the last login, or
  \`http://127.0.0.1:8080\`.
- \`--user NAME\` (\`SAMPAN_USER\`) with \`--password-stdin\` or \`SAMPAN_PASSWORD\` sets the credentials.
  \`SAMPAN_PASSWORD_FILE\` names a file that contains the password.
  Without a password, the login saved by \`sampan login\`, docker or podman is used.

\`ls\` is short for \`list\`, \`rm\` for \`delete\` or \`remove\`, \`repo\` for \`repository\`
and \`image\` for \`artifact\`.

The exit code is 0 on success, 1 on failure and 2 for invalid usage. \`up\` and \`serve\` accept every
[setting](configuration.md) except secrets as a flag.
`;

function nounSection(noun: Command): string[] {
  const verbs = visible(noun);
  if (verbs.length === 0) return verbSection(noun, "##");
  const isRunnable = noun.options.length > 0;
  const title = isRunnable
    ? verbSection(noun, "##")
    : ["", `## ${noun.name()}`, "", noun.description()];
  return [...title, ...verbs.flatMap((verb) => branch(verb))];
}

function branch(command: Command): string[] {
  const below = visible(command);
  return below.length === 0 ? verbSection(command, "###") : below.flatMap(branch);
}

function verbSection(command: Command, level: string): string[] {
  const words = command.registeredArguments.map((argument) => {
    return { term: argument.required ? argument.name() : `[${argument.name()}]`, argument };
  });
  const title = [pathOf(command), ...words.map(({ term }) => term)].join(" ");
  const rows = [
    ...words.map(({ argument }) => `- \`${argument.name()}\`: ${argument.description}`),
    ...command.options
      .filter(isOwn)
      .map(({ flags, description }) => `- \`${flags}\`: ${description}`),
  ];
  return [
    "",
    `${level} ${level === "##" ? command.name() : `\`${title}\``}`,
    "",
    command.description(),
    ...(rows.length === 0 ? [] : ["", ...rows]),
    ...notesOf(command),
  ];
}

/** Returns the help text that follows the options: notes and examples. */
function notesOf(command: Command): string[] {
  let text = "";
  command.configureOutput({
    writeOut: (part) => {
      text += part;
    },
  });
  command.outputHelp();
  const notes = text.replace(command.helpInformation(), "").replace(loginHelp, "").trim();
  return notes === "" ? [] : ["", "```text", notes, "```"];
}

function isOwn({ hidden, description, long }: Option): boolean {
  const isShared = long === "--json" || /^print .* only$/.test(description);
  return !hidden && !isShared && !description.includes("SAMPAN_");
}

function visible(command: Command): readonly Command[] {
  return command.commands.filter((child) => child.name() !== "help");
}
