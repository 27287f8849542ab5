// Loads containerd's config.toml and the files it imports, in the order in which containerd
// applies them: breadth first, and each file once.

import { readdir } from "node:fs/promises";
import { dirname, join, resolve } from "node:path";
import { CommandFailure } from "../../failure.ts";
import { parseTable, readTomlText, type Table } from "./toml.ts";

export interface ConfigFile {
  readonly path: string;
  readonly settings: Table;
}

const maxFiles = 1000;

/** `text` is the content of `path`, which is the first file of the result. */
export async function loadWithImports(path: string, text: string): Promise<ConfigFile[]> {
  const files: ConfigFile[] = [{ path, settings: parseTable(path, text) }];
  for (const parent of files) {
    for (const imported of await importsOf(parent)) {
      if (files.some((file) => resolve(file.path) === imported)) continue;
      if (files.length === maxFiles) {
        throw new CommandFailure(`${path} imports more than ${maxFiles} files`);
      }
      const content = await readTomlText(imported);
      if (content === null) {
        throw new CommandFailure(`${parent.path} imports ${imported}, which does not exist`);
      }
      files.push({ path: imported, settings: parseTable(imported, content) });
    }
  }
  return files;
}

async function importsOf({ path, settings }: ConfigFile): Promise<string[]> {
  const { imports = [] } = settings;
  if (!Array.isArray(imports) || imports.some((entry) => typeof entry !== "string")) {
    throw new CommandFailure(`imports in ${path} must be an array of strings`);
  }
  const found: string[] = [];
  for (const entry of imports) {
    const absolute = resolve(dirname(path), entry);
    found.push(...(entry.includes("*") ? await expand(absolute) : [absolute]));
  }
  return found;
}

/** Expands `*` and `?` in an absolute path. Matches are sorted, as by Go's `filepath.Glob`. */
async function expand(pattern: string): Promise<string[]> {
  let paths = ["/"];
  let isExpanding = false;
  for (const part of pattern.split("/").slice(1)) {
    isExpanding ||= /[*?]/.test(part);
    const source = part.replace(/[.+^${}()|[\]\\]/g, "\\$&").replaceAll("?", ".");
    const matcher = new RegExp(`^${source.replace(/\*+/g, ".*")}$`);
    const next: string[] = [];
    for (const folder of paths) {
      const names = isExpanding ? await readdir(folder).catch((): string[] => []) : [part];
      const matches = names.filter((name) => matcher.test(name)).sort();
      next.push(...matches.map((name) => join(folder, name)));
    }
    paths = next;
  }
  return paths;
}
