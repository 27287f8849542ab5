// Prints the entries of `sampan kv scan` as they arrive, so that its memory does not grow with the result.

import type { Entry } from "@sampan/kv/client";
import { openJsonList } from "../output.ts";
import type { Terminal } from "../terminal.ts";
import type { KeyOptions } from "./cluster.ts";
import { showBytes, valueJson } from "./text.ts";
import { openValueTable } from "./value-table.ts";

export interface EntryList {
  /** Waits while the reader of standard output is behind. */
  add(entry: Entry): Promise<void>;
  end(): void;
}

/** The rows of one batch are aligned with each other. */
const batchBytes = 256 * 1024;

export function openEntryList(terminal: Terminal, options: KeyOptions): EntryList {
  const list = options.json === true ? openJsonList(terminal) : null;
  const table = openValueTable(terminal, ["KEY"], options);
  const batch: Entry[] = [];
  let bytes = 0;
  const print = (): void => {
    const rows = batch.splice(0).map(({ key, value }) => ({ key: showBytes(key, options), value }));
    bytes = 0;
    // A table escapes the value, so that each row takes one line.
    if (list === null) table.add(rows.map(({ key, value }) => ({ cells: [key], value })));
    else list.add(rows.map(({ key, value }) => ({ key, ...valueJson(value, options) })));
  };
  return {
    async add(entry) {
      batch.push(entry);
      bytes += entry.key.length + entry.value.length;
      if (bytes < batchBytes) return;
      print();
      await terminal.flush?.();
    },
    end() {
      print();
      list?.end();
    },
  };
}
