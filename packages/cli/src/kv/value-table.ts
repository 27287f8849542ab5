// Prints a table whose last column is a value. Values may be large, and turning them into strings and back
// would cost as much as escaping them, so the rows are written as bytes.

import { createAligner } from "../output.ts";
import type { Terminal } from "../terminal.ts";
import { shownBytesMax, writeShown } from "./text.ts";

export interface ValueRow {
  /** The cells before the value. The caller has escaped them. */
  readonly cells: readonly string[];
  readonly value: Uint8Array;
}

export interface ValueTable {
  /** May be called repeatedly. Columns never shrink between calls. */
  add(rows: readonly ValueRow[]): void;
}

/** `head` names the columns before the value. */
export function openValueTable(
  terminal: Terminal,
  head: readonly string[],
  format: { readonly hex?: boolean },
): ValueTable {
  const align = createAligner(head.length);
  let pending = [[...head, "VALUE"]];
  return {
    add(rows) {
      const lines = align([...pending, ...rows.map(({ cells }) => [...cells, ""])]);
      const heads = lines.splice(0, pending.length).map((line) => `${line}\n`);
      pending = [];
      const textBytes = Buffer.byteLength([...heads, ...lines].join("")) + rows.length;
      const out = Buffer.allocUnsafe(
        rows.reduce((sum, { value }) => sum + shownBytesMax(value, format), textBytes),
      );
      let filled = out.write(heads.join(""));
      for (const [row, { value }] of rows.entries()) {
        const line = lines[row] ?? "";
        filled += out.write(value.length === 0 ? line.trimEnd() : line, filled);
        filled = writeShown(value, out, filled, format);
        out[filled++] = 0x0a;
      }
      terminal.outBytes(out.subarray(0, filled));
    },
  };
}
