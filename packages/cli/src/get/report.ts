// Reports the downloads of `dfget`: a line for each finished file on standard output and, on a
// terminal, a bar for each active one on standard error.

import { basename } from "node:path";
import type { Clock, Timer } from "@sampan/env";
import { formatBytes } from "@sampan/env/parse";
import type { DfgetObserver, Outcome } from "@sampan/server/dfget";
import { barLine } from "../artifact/progress.ts";
import { printable } from "../output.ts";
import type { Terminal } from "../terminal.ts";

export interface Report extends DfgetObserver {
  readonly counts: { readonly files: number; readonly failed: number };
  /** Erases the bars. */
  close(): void;
}

export interface ReportOptions {
  readonly clock: Pick<Clock, "monotonic" | "timer">;
  /** The URL, without its secrets. */
  readonly source: string;
  readonly showsProgress: boolean;
}

interface Active {
  readonly of: number | null;
  readonly resumed: number;
  readonly since: number;
  bytes: number;
}

const frameMs = 100;
const barsMax = 8;
/** The widest bar with its sizes and rate. The name gets the rest of the line. */
const barColumns = 71;
const nameColumnsMax = 40;

export function createReport(terminal: Terminal, options: ReportOptions): Report {
  const { clock } = options;
  const raw = terminal.unescaped ?? terminal;
  const counts = { files: 0, failed: 0 };
  const active = new Map<string, Active>();
  let frame: Timer | null = null;
  let drawn = 0;

  const erase = (): void => {
    if (drawn > 0) raw.err(`\u001b[${drawn}A\r\u001b[J`);
    drawn = 0;
  };
  const draw = (): void => {
    // A terminal that does not know its width reports 0.
    const width = terminal.errorColumns() || 80;
    const nameColumns = Math.min(Math.max(width - barColumns, 0), nameColumnsMax);
    const lines = [...active].slice(0, barsMax).map(([output, { bytes, of, resumed, since }]) => {
      // Only ASCII has a known width, and a line that wraps cannot be erased.
      const name = basename(output)
        .replace(/[^ -~]/gu, "?")
        .slice(0, nameColumns);
      if (of === null) return `${name}  ${formatBytes(bytes)}`;
      const bar = barLine("", { bytes, of, ms: clock.monotonic() - since, still: resumed });
      return `${name.padEnd(nameColumns)}  ${bar.trimStart()}`;
    });
    erase();
    raw.err(lines.map((line) => `${line.slice(0, width - 1)}\n`).join(""));
    drawn = lines.length;
    frame = clock.timer(frameMs, draw);
  };
  const say = (stream: "out" | "err", line: string): void => {
    erase();
    terminal[stream](`${printable(line)}\n`);
  };

  return {
    counts,
    planned: (files, route) => {
      const what = files === 1 ? options.source : `${files} files of ${options.source}`;
      say("err", `downloading ${what} ${route}`);
      if (options.showsProgress && terminal.errorColumns() !== null) draw();
    },
    notice: (message) => say("err", message),
    observe: (output) => ({
      started: (of, resumed) => {
        if (resumed > 0) say("err", `resuming ${output} after ${formatBytes(resumed)}`);
        active.set(output, { of, resumed, bytes: resumed, since: clock.monotonic() });
      },
      received: (bytes) => {
        const download = active.get(output);
        if (download !== undefined) download.bytes += bytes;
      },
      notice: (message) => say("err", `${output}: ${message}`),
    }),
    unpacking: (archive) => void active.delete(archive),
    finished: (output, outcome) => {
      counts.files += 1;
      active.delete(output);
      if (outcome.kind === "saved") {
        say("out", `saved ${output} (${formatBytes(outcome.bytes)})`);
        if (outcome.bytes > 0 && !outcome.isUnpacked)
          say("err", `${output}: ${describeOrigins(outcome)}`);
      } else if (outcome.kind === "exists") {
        say("out", `skipped ${output}: it exists; use --overwrite to replace it`);
      } else {
        counts.failed += 1;
        say("err", `cannot download ${output}: ${outcome.reason}`);
      }
    },
    close: () => {
      frame?.cancel();
      erase();
    },
  };
}

function describeOrigins({ bytes, origins }: Extract<Outcome, { kind: "saved" }>): string {
  const { agent = 0, cache = 0, peer = 0, source = 0, supernode = 0 } = origins ?? {};
  const parts = {
    "from an earlier run": bytes - agent - cache - peer - source - supernode,
    "from the agent's cache": cache,
    "from peers": peer,
    "from the supernode": supernode,
    "of unknown origin through the agent": agent,
    "from the source": source,
  };
  return Object.entries(parts)
    .flatMap(([origin, part]) => (part > 0 ? `${formatBytes(part)} ${origin}` : []))
    .join(", ");
}
