// Finds the imports of a source file, and the files that they refer to.

import { dirname, join, normalize } from "node:path";

export interface Import {
  readonly specifier: string;
  readonly typesOnly: boolean;
  readonly line: number;
  /** The names in braces that are values, as the imported file exports them and as they are used. */
  readonly values: readonly { readonly name: string; readonly alias: string }[];
}

const statement = /^\s*(import|export)\s+(type\s+)?(?:[^"';]*?\sfrom\s+)?"([^"]+)"/gm;
const dynamic = /\bimport\(\s*"([^"]+)"\s*\)/g;

/** All imports and re-exports of a source text. A name list of `type` members only counts as types. */
export function importsOf(text: string): Import[] {
  const lineAt = (offset: number) => text.slice(0, offset).split("\n").length;
  const found: Import[] = [];
  for (const match of text.matchAll(statement)) {
    const specifier = match[3] ?? "";
    const braces = /\{([^}]*)\}/.exec(match[0])?.[1];
    const members = braces
      ?.split(",")
      .map((name) => name.trim())
      .filter((name) => name !== "");
    const allTypes = members?.every((name) => name.startsWith("type ")) ?? false;
    const typesOnly = match[2] !== undefined || allTypes;
    const values = (typesOnly ? [] : (members ?? []))
      .filter((member) => !member.startsWith("type "))
      .map((member) => {
        const [name = "", alias = name] = member.split(" as ");
        return { name, alias };
      });
    const line = lineAt((match.index ?? 0) + match[0].search(/\S/));
    found.push({ specifier, typesOnly, line, values });
  }
  for (const match of text.matchAll(dynamic)) {
    found.push({
      specifier: match[1] ?? "",
      typesOnly: false,
      line: lineAt(match.index ?? 0),
      values: [],
    });
  }
  return found;
}

/** Returns the file that a specifier refers to, or null if it is outside this repository. */
export function resolveImport(
  from: string,
  specifier: string,
  entryPoints: EntryPoints,
): string | null {
  if (specifier.startsWith(".")) return normalize(join(dirname(from), specifier));
  return entryPoints.get(specifier) ?? null;
}

/** Maps each package export, such as `@sampan/kv/txn`, to its source file. */
export type EntryPoints = ReadonlyMap<string, string>;
