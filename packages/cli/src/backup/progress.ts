// Shows the progress of a long operation on standard error: one line that is redrawn on a terminal,
// and otherwise an occasional line for a log.

import type { Clock } from "@sampan/env";
import { printable } from "../output.ts";
import type { Terminal } from "../terminal.ts";

const frameMs = 100;
const logLineMs = 10_000;

export interface ProgressLine {
  show(text: string): void;
  /** Prints a message that stays. */
  warn(text: string): void;
  /** Erases the line. */
  close(): void;
}

export function createProgressLine(
  terminal: Terminal,
  clock: Pick<Clock, "monotonic">,
): ProgressLine {
  const raw = terminal.unescaped ?? terminal;
  const erase = "\r\u001b[K";
  let shownMs = clock.monotonic();
  let isDrawn = false;
  const close = (): void => {
    if (isDrawn) raw.err(erase);
    isDrawn = false;
  };
  return {
    show(text) {
      const columns = terminal.errorColumns();
      const intervalMs = columns === null ? logLineMs : isDrawn ? frameMs : 0;
      if (clock.monotonic() - shownMs < intervalMs) return;
      shownMs = clock.monotonic();
      if (columns === null) return terminal.err(`sampan: ${text}\n`);
      // A terminal that does not know its size reports zero columns.
      raw.err(`${erase}${printable(text).slice(0, (columns || 80) - 1)}`);
      isDrawn = true;
    },
    warn(text) {
      close();
      terminal.err(`sampan: ${text}\n`);
    },
    close,
  };
}
