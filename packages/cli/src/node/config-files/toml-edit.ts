// Changes settings in another program's TOML file, and keeps every other byte. A result is accepted only
// if it parses to the old settings with that one change.

import { isDeepStrictEqual } from "node:util";
import { CommandFailure } from "../../failure.ts";
import { isTable, parseTable, type Table, tableAt } from "../containerd/toml.ts";
import { findLayout, type KeyPath, lineEnd } from "./toml-layout.ts";

const mark = "# set by sampan";

export class TomlEditor {
  readonly #file: string;
  readonly #newline: string;
  #text: string;
  #settings: Table;

  /** `text` has one character for each byte, as in managed-file.ts. Throws if it is invalid. */
  constructor(file: string, text: string) {
    this.#file = file;
    this.#newline = text.includes("\r\n") ? "\r\n" : "\n";
    this.#text = text;
    this.#settings = this.#parse(text);
  }

  get text(): string {
    return this.#text;
  }

  get settings(): Table {
    return this.#settings;
  }

  get(path: KeyPath): unknown {
    return valueAt(this.#settings, path);
  }

  /** Sets the value unless the file has one. */
  setDefault(path: KeyPath, value: string | number | boolean): void {
    if (this.get(path) === undefined) this.set(path, value);
  }

  set(path: KeyPath, value: string | number | boolean): void {
    if (this.get(path) === value) return;
    const old = findLayout(this.#text).values.find((each) => isDeepStrictEqual(each.path, path));
    if (old === undefined) {
      this.#accept(path, value, this.#additions(path, value));
      return;
    }
    const was = this.#text.slice(old.start, old.end).replace(/[\r\n]+/g, " ");
    const end = lineEnd(this.#text, old.end);
    const plain = `${format(value)}${this.#text.slice(old.end, end)}`;
    const marked = `${plain} ${mark}; was ${was}`;
    const results = [marked, plain].map((line) => this.#spliced(old.start, line, end));
    this.#accept(path, value, results);
  }

  /** Inserts a table into an array of tables, which need not exist yet. */
  insert(path: KeyPath, index: number, table: Table): void {
    const before = this.get(path);
    const tables = (Array.isArray(before) ? before : []).toSpliced(index, 0, table);
    const { headers, values } = findLayout(this.#text);
    const pairs = Object.entries(table).map(([name, value]) => pair([name], value));
    const block = [`[[${formatKey(path)}]] ${mark}`, ...pairs];
    const next = headers.filter((each) => each.isArray && isDeepStrictEqual(each.path, path))[
      index
    ];
    const valueNamed = (wanted: KeyPath) =>
      values.find((each) => isDeepStrictEqual(each.path, wanted));
    const array = valueNamed(path);
    const results = [this.#appended(block), ...this.#additions(path, tables)];
    if (next !== undefined) {
      results.unshift(this.#spliced(next.start, [...block, "", ""].join(this.#newline)));
    } else if (array !== undefined) {
      const previous = valueNamed([...path, String(index - 1)]);
      const comma = tables.length > 1 ? ", " : "";
      if (previous !== undefined)
        results.unshift(this.#spliced(previous.end, `, ${format(table)}`));
      else results.unshift(this.#spliced(array.start + 1, `${format(table)}${comma}`));
    }
    this.#accept(path, tables, results);
  }

  /** Returns the ways to add a key, the most readable first. Which is valid depends on the file. */
  #additions(path: KeyPath, value: unknown): string[] {
    const { headers, start, values } = findLayout(this.#text);
    const isAbove = (each: { path: KeyPath }) =>
      each.path.length < path.length && each.path.every((name, index) => name === path[index]);
    const line = (depth: number) => `${pair(path.slice(depth), value)} ${mark}`;
    const inInline = values.filter(isAbove).map((table) => {
      const isEmpty = /^\{\s*\}$/.test(this.#text.slice(table.start, table.end));
      const added = ` ${pair(path.slice(table.path.length), value)}${isEmpty ? " " : ","}`;
      return this.#spliced(table.start + 1, added);
    });
    const depth = path.length - 1;
    const below = (wanted: (length: number) => boolean) =>
      headers
        .filter((header) => isAbove(header) && wanted(header.path.length))
        .map((header) => this.#spliced(header.end, this.#newline + line(header.path.length)));
    const newTable = [`[${formatKey(path.slice(0, depth))}] ${mark}`, line(depth)];
    return [
      ...inInline,
      ...below((length) => length === depth),
      ...(depth === 0 ? [] : [this.#appended(newTable)]),
      ...below((length) => length < depth),
      this.#spliced(start, line(0) + this.#newline),
    ];
  }

  #spliced(start: number, added: string, end = start): string {
    return `${this.#text.slice(0, start)}${added}${this.#text.slice(end)}`;
  }

  #appended(lines: readonly string[]): string {
    const gap = this.#text === "" ? [] : this.#text.endsWith("\n") ? [""] : ["", ""];
    return this.#text + [...gap, ...lines, ""].join(this.#newline);
  }

  #accept(path: KeyPath, value: unknown, results: readonly string[]): void {
    const wanted = plainCopy(withValue(this.#settings, path, value));
    for (const text of results) {
      try {
        const settings = this.#parse(text);
        if (!isDeepStrictEqual(plainCopy(settings), wanted)) continue;
        this.#text = text;
        this.#settings = settings;
        return;
      } catch (error) {
        if (!(error instanceof CommandFailure)) throw error;
      }
    }
    throw new CommandFailure(
      `cannot set ${formatKey(path)} in ${this.#file}: it, or a table above it, has the wrong type`,
    );
  }

  #parse(text: string): Table {
    return parseTable(this.#file, Buffer.from(text, "latin1").toString());
  }
}

export function valueAt(settings: Table, path: KeyPath): unknown {
  return tableAt(settings, ...path.slice(0, -1))[path.at(-1) ?? ""];
}

function withValue(table: Table, [name = "", ...rest]: KeyPath, value: unknown): Table {
  const inner = rest.length === 0 ? value : withValue(tableAt(table, name), rest, value);
  return { ...table, [name]: inner };
}

/** The parser's tables may lack a prototype, which a strict comparison would notice. */
function plainCopy(value: unknown): unknown {
  if (Array.isArray(value)) return value.map(plainCopy);
  if (!isTable(value)) return value;
  return Object.fromEntries(Object.entries(value).map(([name, each]) => [name, plainCopy(each)]));
}

function pair(path: KeyPath, value: unknown): string {
  return `${formatKey(path)} = ${format(value)}`;
}

function formatKey(path: KeyPath): string {
  return path.map((name) => (/^[\w-]+$/.test(name) ? name : format(name))).join(".");
}

function format(value: unknown): string {
  if (Array.isArray(value)) return `[${value.map(format).join(", ")}]`;
  if (typeof value === "string") return Buffer.from(JSON.stringify(value)).toString("latin1");
  if (!isTable(value)) return String(value);
  const pairs = Object.entries(value).map(([name, each]) => pair([name], each));
  return `{ ${pairs.join(", ")} }`;
}
