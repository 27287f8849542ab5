// Finds the positions of the tables and values in a TOML document, which its parser does not report.
// The text must be valid, and has one character for each byte, as in managed-file.ts.

import { parse } from "smol-toml";

export type KeyPath = readonly string[];

export interface Header {
  readonly path: KeyPath;
  /** True for `[[path]]`. */
  readonly isArray: boolean;
  /** The start of the comment lines directly above the header, or else of its own line. */
  readonly start: number;
  /** The end of the table's last line, before the line break. */
  end: number;
}

export interface Value {
  /** An element of an array has its index as the last key. */
  readonly path: KeyPath;
  readonly start: number;
  readonly end: number;
}

export interface Layout {
  /** The position after a byte order mark. */
  readonly start: number;
  readonly headers: readonly Header[];
  readonly values: readonly Value[];
}

const space = /(?:[ \t\r\n]|#[^\n]*)*/y;
const keyPart = String.raw`[ \t]*(?:"(?:[^"\\]|\\.)*"|'[^']*'|[\w-]+)[ \t]*`;
const key = new RegExp(`${keyPart}(?:\\.${keyPart})*`, "y");
const scalar =
  /"""(?:[^\\]|\\.)*?"{3,5}|'''.*?'{3,5}|"(?:[^"\\]|\\.)*"|'[^']*'|[^,\]}#\r\n]*[^,\]}#\s]/sy;

export function findLayout(text: string): Layout {
  const start = text.startsWith("\xef\xbb\xbf") ? 3 : 0;
  const headers: Header[] = [];
  const values: Value[] = [];
  let at = start;
  const take = (pattern: RegExp): string => {
    pattern.lastIndex = at;
    const [found] = pattern.exec(text) ?? [];
    if (found === undefined) throw new SyntaxError(`unexpected TOML at byte ${at}`);
    at += found.length;
    return found;
  };
  const readPair = (table: KeyPath): void => {
    const path = [...table, ...parseKey(take(key))];
    take(/=[ \t]*/y);
    readValue(path);
  };
  const readValue = (path: KeyPath): void => {
    const from = at;
    const closer = { "[": "]", "{": "}" }[text.charAt(at)];
    if (closer === undefined) take(scalar);
    else {
      at += 1;
      take(space);
      for (let index = 0; text[at] !== closer; index += 1) {
        if (closer === "]") readValue([...path, String(index)]);
        else readPair(path);
        take(space);
        take(/,?/y);
        take(space);
      }
      at += 1;
    }
    values.push({ path, start: from, end: at });
  };

  for (let gap = take(space); at < text.length; gap = take(space)) {
    if (text[at] !== "[") {
      const header = headers.at(-1);
      readPair(header?.path ?? []);
      if (header !== undefined) header.end = lineEnd(text, at);
      continue;
    }
    const lead = at - leadOf(gap, at - gap.length === start).length;
    const isArray = take(/\[\[?/y).length === 2;
    const path = parseKey(take(key));
    take(/\]\]?/y);
    headers.push({ path, isArray, start: lead, end: lineEnd(text, at) });
  }
  return { start, headers, values };
}

/** Returns the end of `gap` that belongs to the next statement: comment lines and indentation. */
function leadOf(gap: string, isFirst: boolean): string {
  // The first line of any other gap is the rest of the previous statement's line.
  const lines = gap.split("\n").slice(isFirst ? 0 : 1);
  const blank = lines.slice(0, -1).findLastIndex((line) => line.trim() === "");
  return lines.slice(blank + 1).join("\n");
}

export function lineEnd(text: string, from: number): number {
  const length = text.slice(from).search(/\r?\n/);
  return length === -1 ? text.length : from + length;
}

function parseKey(text: string): string[] {
  const path: string[] = [];
  let table: unknown = parse(`${Buffer.from(text, "latin1").toString()} = 0`);
  while (typeof table === "object" && table !== null) {
    const [name = "", inner] = Object.entries(table)[0] ?? [];
    path.push(name);
    table = inner;
  }
  return path;
}
