// Reads the configuration file: a flat YAML mapping from setting names to values.

import { err, ok, type Result } from "@sampan/env";
import type * as Yaml from "yaml";
import { readTextFile } from "../text-file.ts";
import type { Kind } from "./kind.ts";
import type { Given, Layer } from "./layer.ts";
import { resolvePath } from "./path.ts";
import { settings } from "./settings.ts";
import { suggest } from "./suggestion.ts";
import type { SettingsTable } from "./table.ts";

const fileBytesMax = 1024 * 1024;
/** Text copied from a web page has no-break spaces. YAML does not accept them as separators. */
const misplacedSpace = /^ *(?:\w+:?|-)?[\u00a0\u2007\u202f]/;

/** Returns the layer of the file at `path`. A failure to read it is one of the layer's problems. */
export async function readFileLayer(path: string, table: SettingsTable = settings): Promise<Layer> {
  const options = { noun: "configuration file", bytesMax: fileBytesMax };
  const file = await readTextFile(resolvePath(path).path, options);
  if (!file.ok) return invalid(`${file.error}; check --config or SAMPAN_CONFIG`);
  const layer = await parseFile(path, file.value.text, table);
  const damaged = [...layer.given.values()]
    .filter(({ text }) => !file.value.isExact && text.includes("\uFFFD"))
    .map(({ where }) => `${where} is not valid UTF-8 and was misread; save the file as UTF-8`);
  return { ...layer, warnings: [...layer.warnings, ...damaged] };
}

/** `path` is only used in messages. */
export async function parseFile(
  path: string,
  text: string,
  table: SettingsTable = settings,
): Promise<Layer> {
  const layer = await parseMapping(path, text, table);
  if (layer.problems.length === 0) return layer;
  const lines = text.split("\n");
  const index = lines.findIndex((line) => misplacedSpace.test(line));
  if (index === -1) return layer;
  return invalid(`${path}:${index + 1}: this line has a no-break space; use a normal space`);
}

async function parseMapping(path: string, text: string, table: SettingsTable): Promise<Layer> {
  // The parser is loaded on demand, because most starts have no file.
  const yaml = await import("yaml");
  const lineCounter = new yaml.LineCounter();
  const documents = yaml.parseAllDocuments(text, { lineCounter, prettyErrors: false });
  const at = (offset = 0): string => `${path}:${lineCounter.linePos(offset).line}`;

  const [syntaxError] = [...documents].flatMap(({ errors }) => errors);
  if (syntaxError !== undefined) {
    const [offset] = syntaxError.pos;
    const source = text.split("\n")[lineCounter.linePos(offset).line - 1] ?? "";
    return invalid(`${at(offset)}: ${explainSyntax(syntaxError, source)}`);
  }
  const [document, second] = [...documents].filter(({ contents }) => !isNull(yaml, contents));
  if (document === undefined) return { given: new Map(), problems: [], warnings: [] };
  if (second !== undefined) {
    return invalid(`${at(second.range[0])}: a second YAML document starts here; remove the ---`);
  }
  if (!yaml.isMap(document.contents)) {
    return invalid(`${at(document.contents?.range[0])}: expected lines of the form "name: value"`);
  }

  const given = new Map<string, Given>();
  const problems: string[] = [];
  const warnings = document.warnings
    .filter(({ code }) => code === "TAG_RESOLVE_FAILED")
    .map(({ pos }) => `${at(pos[0])}: a YAML tag was ignored; quote a value that starts with !`);
  for (const { key, value } of document.contents.items) {
    const name = yaml.isScalar(key) ? String(key.value) : "";
    const where = `${at(key?.range[0])}: ${name}`;
    const kind = Object.hasOwn(table, name) ? table[name]?.kind : undefined;
    if (kind === undefined) {
      problems.push(`${where} is not a setting; ${suggestSetting(name, table)}`);
      continue;
    }
    const read = valueText({ yaml, document, kind }, value);
    if (!read.ok) problems.push(`${where} ${read.error}; expected ${kind.allowed}`);
    else if (read.value !== null) given.set(name, { text: read.value, where });
    else if (kind.name === "directory") {
      warnings.push(`${where} is null, so the default is used; the home directory is written ~/`);
    }
  }
  const password = given.get("adminPassword");
  if (password !== undefined) {
    warnings.push(`${password.where} is stored in plain text; prefer adminPasswordFile`);
  }
  return { given, problems, warnings };
}

interface ValueContext {
  readonly yaml: typeof Yaml;
  readonly document: Yaml.Document;
  readonly kind: Kind<unknown>;
}

/** Converts a value to the text that a flag would have. Returns null for `~` and `null`. */
function valueText(context: ValueContext, value: unknown): Result<string | null, string> {
  const { yaml, document, kind } = context;
  const resolve = (node: unknown): unknown => (yaml.isAlias(node) ? node.resolve(document) : node);
  // The source text is used, so that `0755` and `1.10` are not converted to numbers.
  const scalarText = (node: unknown): string | null =>
    yaml.isScalar(node) && node.value !== null ? (node.source ?? String(node.value)) : null;

  const node = resolve(value);
  if (node === undefined) return err("is an undefined alias (quote a value that starts with *)");
  if (!yaml.isCollection(node)) {
    if (!isNull(yaml, node)) return ok(scalarText(node));
    if (yaml.isScalar(node) && node.source !== "") return ok(null);
    return err("has no value (quote a value that starts with # or &)");
  }
  if (kind.isList !== true)
    return err("must be a single value (quote one that starts with [ or {)");

  const items: string[] = [];
  for (const item of node.items) {
    const isPair = yaml.isPair(item);
    if (isPair && !kind.placeholder.includes("=")) return err("must be a list, not a mapping");
    const parts = (isPair ? [item.key, item.value] : [item]).map(resolve).map(scalarText);
    if (parts.some((part) => part === null || part.trim() === "")) {
      return err("has an empty or nested item (quote one that starts with [ or ends with :)");
    }
    items.push(parts.join("="));
  }
  return ok(items.length === 0 ? "none" : items.join(","));
}

function isNull(yaml: typeof Yaml, node: unknown): boolean {
  return node === null || (yaml.isScalar(node) && node.value === null);
}

/** `source` is the line with the error. It is not quoted, because it may contain a secret. */
function explainSyntax({ code, message }: Yaml.YAMLError, source: string): string {
  if (code === "DUPLICATE_KEY") return "this name is set twice; remove one of the lines";
  if (/\[[0-9a-f.]*:[\w:.%]*\]:\d/i.test(source)) {
    return 'YAML reads [ as the start of a list; quote the IPv6 address: "[::1]:8080"';
  }
  return `invalid YAML: ${message}`;
}

function invalid(problem: string): Layer {
  return { given: new Map(), problems: [problem], warnings: [] };
}

function suggestSetting(name: string, table: SettingsTable): string {
  const names = Object.keys(table);
  const meant = suggest(name.replace(/^SAMPAN_|[-_]/g, ""), names);
  return meant === null ? "see `sampan docs configuration`" : `did you mean ${meant}?`;
}
