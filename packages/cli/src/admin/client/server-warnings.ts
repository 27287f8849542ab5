// Prints the `Warning` headers of the server's responses, for every command.

import { printable } from "../../output.ts";
import type { Terminal } from "../../terminal.ts";

/** `subject` names what the request changes, if the command changes several things. */
export type WarningPrinter = (header: string, subject?: string) => void;

/** Beyond this many, a warning may be printed again. */
const rememberedMax = 1000;

/** Prints each warning once, on standard error, because standard output may be JSON. */
export function createWarningPrinter(terminal: Pick<Terminal, "err">): WarningPrinter {
  const printed = new Set<string>();
  return (header, subject) => {
    // The header is a list of a code, an agent and a quoted text (RFC 7234, section 5.5).
    for (const [, quoted = ""] of header.matchAll(/299 \S+ "((?:[^"\\]|\\.)*)"/g)) {
      const text = quoted.replace(/\\(.)/g, "$1");
      const line = `warning: ${printable(subject === undefined ? text : `${subject}: ${text}`)}\n`;
      if (printed.has(line)) continue;
      if (printed.size < rememberedMax) printed.add(line);
      terminal.err(line);
    }
  };
}
