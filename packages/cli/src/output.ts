// Prints results as tables, field lists or JSON.

import type { Terminal } from "./terminal.ts";

const gap = "   ";

export function printJson(terminal: Terminal, value: unknown): void {
  terminal.out(`${jsonText(value, 2)}\n`);
}

export interface JsonList {
  add(items: readonly unknown[]): void;
  end(): void;
}

/** Prints in parts what `printJson` prints for the whole array. */
export function openJsonList(terminal: Terminal): JsonList {
  let isEmpty = true;
  return {
    add(items) {
      if (items.length === 0) return;
      terminal.out(`${isEmpty ? "[" : ","}${jsonText(items, 2).slice("[".length, -"\n]".length)}`);
      isEmpty = false;
    },
    end: () => terminal.out(isEmpty ? "[]\n" : "\n]\n"),
  };
}

export interface Table {
  /** May be called repeatedly. Columns never shrink between calls. */
  add(rows: readonly (readonly string[])[]): void;
}

/** Opens a table without borders, so that tools such as awk can process it. */
export function openTable(terminal: Pick<Terminal, "out">, head: readonly string[]): Table {
  // The last column needs no padding, and may be long.
  const align = createAligner(head.length - 1);
  let pending = [head];
  return {
    add(rows) {
      const lines = align([...pending, ...rows.map((row) => row.map(printable))]);
      pending = [];
      terminal.out(lines.map((line) => `${line.trimEnd()}\n`).join(""));
    },
  };
}

/** Returns a function that turns rows into lines. It pads the first `columns` cells to the widest so far. */
export function createAligner(columns: number): (rows: readonly (readonly string[])[]) => string[] {
  const widths: number[] = [];
  return (rows) => {
    for (const row of rows) {
      row.slice(0, columns).forEach((text, column) => {
        widths[column] = Math.max(widths[column] ?? 0, cellsOf(text));
      });
    }
    return rows.map((row) => aligned(row, widths));
  };
}

export function printTable(
  terminal: Terminal,
  head: readonly string[],
  rows: readonly (readonly string[])[],
): void {
  openTable(terminal, head).add(rows);
}

/** Prints `title`, then one line for each name and value. */
export function printFacts(
  terminal: Terminal,
  title: string,
  facts: Readonly<Record<string, string>>,
): void {
  const names = Object.keys(facts);
  const width = Math.max(10, ...names.map((name) => name.length + 2));
  const lines = names.map((name) => `  ${name.padEnd(width)}${printable(facts[name] ?? "")}`);
  terminal.out(`${[printable(title), ...lines].join("\n")}\n`);
}

function aligned(line: readonly string[], widths: readonly number[]): string {
  const padded = line.map((text, column) => {
    const width = widths[column];
    return width === undefined ? text : text + " ".repeat(Math.max(0, width - cellsOf(text)));
  });
  return padded.join(gap);
}

/** East Asian characters and emoji take two terminal cells; combining marks take none. */
const twoCells =
  /[\p{sc=Han}\p{sc=Hangul}\p{sc=Hiragana}\p{sc=Katakana}\u3000-\u303f\uff01-\uff60]|\p{Emoji_Presentation}/u;
const noCell = /[\p{Mn}\p{Me}\p{Cf}]/u;

function cellsOf(text: string): number {
  // Fast path: nearly all cells are ASCII.
  if (/^[ -~]*$/.test(text)) return text.length;
  let cells = 0;
  for (const letter of text) cells += noCell.test(letter) ? 0 : twoCells.test(letter) ? 2 : 1;
  return cells;
}

/** Characters that control a terminal, break a line or reorder it. */
const unsafe = /[\p{Cc}\p{Bidi_Control}\u2028\u2029]/gu;

/** Replaces unsafe characters, including tabs and newlines, with U+FFFD. */
export function printable(text: string): string {
  return text.replace(unsafe, "\u{fffd}");
}

/** Like `printable`, but preserves tabs and line endings. A page break, as in the GPL, ends a line. */
export function printableLines(text: string): string {
  return text.replace(/\r\n|\f/g, "\n").replace(/[^\n\t]+/g, printable);
}

/** Returns JSON in which unsafe characters are `\u` escapes, which parse to the same value. */
export function jsonText(value: unknown, indent = 0): string {
  return JSON.stringify(value, null, indent).replace(unsafe, (character) =>
    character === "\n" ? character : `\\u${character.charCodeAt(0).toString(16).padStart(4, "0")}`,
  );
}

/** Wraps a terminal so that no command prints unsafe characters, unless it uses `unescaped`. */
export function escapingTerminal(terminal: Terminal): Terminal {
  const overrides: Partial<Terminal> = {
    out: (text) => terminal.out(printableLines(text)),
    err: (text) => terminal.err(printableLines(text)),
    ask: (question, kind) => terminal.ask(printableLines(question), kind),
    unescaped: terminal,
  };
  // Inherit instead of copying, so that getters remain lazy.
  return Object.assign(Object.create(terminal), overrides);
}

export function warn(terminal: Terminal, message: string): void {
  terminal.err(`warning: ${message}\n`);
}
