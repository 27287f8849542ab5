// Parses layers of text into the values of a settings table. A later layer overrides an earlier one.
// Overridden values are validated too, and all problems are reported together.

import { err, ok, type Result } from "@sampan/env";
import type { Given, Layer } from "./layer.ts";
import type { ConfigOf, Setting, SettingsTable } from "./table.ts";

/** Maps a setting's name to the flag, variable or line that set it. Defaults have no entry. */
export type Origins = ReadonlyMap<string, string>;

export interface Values<Table extends SettingsTable> {
  readonly values: ConfigOf<Table>;
  readonly origins: Origins;
  /** Lines for the log, including those of the layers. */
  readonly warnings: readonly string[];
}

/** `layers` are in order of rising precedence. The error has one line for each problem. */
export function readValues<Table extends SettingsTable>(
  table: Table,
  layers: readonly Layer[],
): Result<Values<Table>, readonly string[]> {
  const problems = layers.flatMap((layer) => layer.problems);
  const warnings = layers.flatMap((layer) => layer.warnings);
  const values: Record<string, unknown> = {};
  const origins = new Map<string, string>();
  for (const [name, setting] of Object.entries(table)) {
    const { default: text } = setting;
    values[name] = text === null ? null : read(setting, { text, where: "default" }, problems);
    const candidates = layers.flatMap((layer) => layer.given.get(name) ?? []);
    for (const given of candidates) values[name] = read(setting, given, problems);
    const effective = candidates.at(-1);
    if (effective === undefined) continue;
    origins.set(name, effective.where);
    const warning = setting.kind.warn?.(effective.text) ?? null;
    if (warning !== null) warnings.push(`${describe(setting, effective)} ${warning}`);
  }
  if (problems.length > 0) return err(problems);
  // Each value was parsed by its setting's kind, so it has the type that the table declares.
  return ok({ values: values as ConfigOf<Table>, origins, warnings });
}

function read(setting: Setting<unknown>, given: Given, problems: string[]): unknown {
  const parsed = setting.kind.parse(given.text);
  if (parsed.ok) return parsed.value;
  problems.push(`${describe(setting, given)} ${parsed.error}; expected ${setting.kind.allowed}`);
  return null;
}

function describe({ kind }: Setting<unknown>, { text, where }: Given): string {
  const isSecret = kind.name === "secret" || kind.mayHoldSecret?.(text) === true;
  return `${where}: ${isSecret ? "the value" : JSON.stringify(text.slice(0, 80))}`;
}
