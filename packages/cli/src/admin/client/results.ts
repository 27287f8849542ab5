// Prints a verb's result in the requested format, and asks for confirmation before a deletion.

import { CommandFailure } from "../../failure.ts";
import { printable, printFacts, printJson } from "../../output.ts";
import type { Call } from "./verb.ts";

/** Prints `text`; with --json prints `json`, and with --quiet only `name`, if there is one. */
export function printDone(
  { terminal, options }: Call,
  done: { readonly text: string; readonly json: unknown; readonly name?: string | number },
): void {
  if (options.json === true) printJson(terminal, done.json);
  else if (options.quiet !== true) terminal.out(`${linesOf(done.text)}\n`);
  else if (done.name !== undefined) terminal.out(`${printable(String(done.name))}\n`);
}

/** Prints an object as a title and a list of fields. Undefined and empty fields are omitted. */
export function printObject(
  { terminal, options }: Call,
  thing: {
    readonly title: string;
    readonly facts: Readonly<Record<string, string | number | undefined>>;
    readonly json: unknown;
  },
): void {
  if (options.json === true) {
    printJson(terminal, thing.json);
    return;
  }
  const known = Object.entries(thing.facts).flatMap(([name, value]) =>
    value === undefined || value === "" ? [] : [[name, String(value)]],
  );
  printFacts(terminal, thing.title, Object.fromEntries(known));
}

export const yesOption = { flags: "--yes", means: "skip the confirmation prompt" } as const;

/**
 * Throws unless the user confirms or passed --yes. `what` is a sentence that describes the loss.
 */
export async function confirm(
  call: { readonly terminal: Call["terminal"]; readonly options: { readonly yes?: boolean } },
  what: string,
): Promise<void> {
  if (call.options.yes === true) return;
  const answer = await call.terminal.ask(`${linesOf(what)} Continue? [y/N] `, "text");
  if (answer === null) throw new CommandFailure(`${what} Pass --yes to confirm`, 2);
  if (!/^y(es)?$/i.test(answer.trim())) throw new CommandFailure("cancelled; nothing was changed");
}

function linesOf(text: string): string {
  return text.split("\n").map(printable).join("\n");
}
