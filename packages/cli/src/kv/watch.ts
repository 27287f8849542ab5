// `sampan kv watch`: prints committed changes until it is stopped.

import type { WatchChange, WatchCommit } from "@sampan/kv/client";
import type { Command } from "commander";
import { CommandFailure } from "../failure.ts";
import { jsonText } from "../output.ts";
import type { Terminal } from "../terminal.ts";
import { addClusterOptions, type ClusterOptions, withClient } from "./cluster.ts";
import { parseRange, type RangeOptions, showBytes, valueJson } from "./text.ts";
import { openValueTable } from "./value-table.ts";

interface WatchOptions extends ClusterOptions, RangeOptions {
  readonly from?: string;
}

export function addWatch(kv: Command, terminal: Terminal): void {
  addClusterOptions(kv.command("watch").argument("[PREFIX]", "watch only keys with this prefix"))
    .option("--hex", "read and print keys and values as hexadecimal")
    .option("--start <KEY>", "start key (inclusive)")
    .option("--end <KEY>", "end key (exclusive)")
    .option(
      "--from <POSITION>",
      "print what committed after this position or timestamp; default: now",
    )
    .summary("print changes as they commit")
    .description(
      "Print the puts and deletions of transactional keys in commit order, until Ctrl-C. With --json, " +
        "each transaction is one line. When it stops, it prints the position to continue from.",
    )
    .addHelpText("after", "\nExamples:\n  sampan kv watch jobs/\n  sampan kv watch jobs/ --json")
    .action((prefix: string | undefined, options: WatchOptions) =>
      watch(terminal, prefix, options),
    );
}

async function watch(
  terminal: Terminal,
  prefix: string | undefined,
  options: WatchOptions,
): Promise<void> {
  const range = parseRange(prefix, options);
  const signal = terminal.stopSignal();
  const print = printerOf(terminal, options);
  await withClient(terminal, options, async (client) => {
    let position: string | null = null;
    let isLive = false;
    try {
      for await (const commit of client.watch({
        ...range,
        from: options.from,
        signal,
        progressMs: 0,
      })) {
        position = commit.position;
        if (commit.changes.length > 0) print(commit);
        else if (!isLive) terminal.err("sampan: waiting for changes; stop with Ctrl-C\n");
        isLive ||= commit.changes.length === 0;
        await terminal.flush?.();
      }
    } catch (error) {
      if (!(error instanceof RangeError)) throw error;
      throw new CommandFailure(error.message.replace(/^from /, "--from "), 2);
    }
    if (position !== null) terminal.err(`sampan: to continue, add --from ${position}\n`);
  });
}

function printerOf(terminal: Terminal, options: WatchOptions): (commit: WatchCommit) => void {
  if (options.json === true) {
    return ({ changes, commitTs, position }) => {
      const shown = changes.map((change) => changeJson(change, options));
      terminal.out(`${jsonText({ commitTs: `${commitTs}`, position, changes: shown })}\n`);
    };
  }
  const table = openValueTable(terminal, ["COMMIT TS", "CHANGE", "KEY"], options);
  return ({ changes, commitTs }) =>
    table.add(
      changes.map((change) => ({
        cells: [`${commitTs}`, change.type, showBytes(change.key, options)],
        value: change.type === "put" ? change.value : new Uint8Array(0),
      })),
    );
}

function changeJson(change: WatchChange, options: WatchOptions): object {
  const value = change.type === "put" ? valueJson(change.value, options) : {};
  return { type: change.type, key: showBytes(change.key, options), ...value };
}
