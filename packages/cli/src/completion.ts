// `sampan completion`: generates a shell completion script from commander's command tree.

import type { Command } from "commander";
import type { Terminal } from "./terminal.ts";

export function addCompletion(program: Command, terminal: Terminal): void {
  program
    .command("completion")
    .addArgument(program.createArgument("<SHELL>", "bash or zsh").choices(["bash", "zsh"]))
    .summary("print a shell completion script")
    .description("Print a shell completion script for commands and options.")
    .addHelpText("after", examples)
    .action((shell: string) => terminal.out(scriptFor(program, shell)));
}

const examples = `
Examples:
  source <(sampan completion bash)          for this shell
  echo 'source <(sampan completion zsh)' >> ~/.zshrc`;

function scriptFor(program: Command, shell: string): string {
  // zsh runs the bash script through bashcompinit.
  const opening =
    shell === "zsh" ? "autoload -U +X compinit bashcompinit\ncompinit\nbashcompinit\n" : "";
  return `${opening}_sampan() {
  local word words="" offers=""
  for word in "\${COMP_WORDS[@]:1:COMP_CWORD-1}"; do
    case "$word" in
      -*) ;;
      *) words="$words $word" ;;
    esac
  done
  case "\${words# }" in
${casesOf(program, [""]).join("\n")}
  esac
  COMPREPLY=($(compgen -W "$offers" -- "\${COMP_WORDS[COMP_CWORD]}"))
}
complete -o default -F _sampan sampan
`;
}

/**
 * A command group completes its subcommands; a verb completes its options after any arguments.
 * `spellings` has each way to write the command, with and without aliases.
 */
function casesOf(command: Command, spellings: readonly string[]): string[] {
  const below = command.commands.flatMap((child) => {
    const names = [child.name(), ...child.aliases()];
    return casesOf(
      child,
      spellings.flatMap((words) => names.map((name) => `${words} ${name}`.trim())),
    );
  });
  const offers =
    command.commands.length > 0
      ? command.commands.map((child) => child.name())
      : command.options.filter(({ hidden }) => !hidden).map(({ long }) => long);
  const rest = command.commands.length > 0 ? "" : "*";
  const pattern = spellings.map((words) => `"${words}"${rest}`).join("|");
  return [...below, `    ${pattern}) offers="${offers.join(" ")}" ;;`];
}
