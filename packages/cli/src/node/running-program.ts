// Finds installed programs and the arguments of running processes.

import { access, constants, readdir, readFile } from "node:fs/promises";
import { basename, delimiter, join } from "node:path";
import type { Terminal } from "../terminal.ts";

/** Also searches system directories, because daemons are often not on an ordinary user's PATH. */
export async function findProgram(
  program: string,
  { environment: { PATH = "" }, root = "/" }: Pick<Terminal, "environment" | "root">,
): Promise<string | null> {
  const system = ["usr/sbin", "usr/bin", "usr/local/bin"].map((folder) => join(root, folder));
  for (const folder of [...PATH.split(delimiter).filter((entry) => entry !== ""), ...system]) {
    const path = join(folder, program);
    const found = await access(path, constants.X_OK).then(
      () => true,
      () => false,
    );
    if (found) return path;
  }
  return null;
}

/** Returns the arguments of each visible process that runs `program`. */
export async function argumentsOfRunning(root: string, program: string): Promise<string[][]> {
  return (await findRunning(root, program)).map(({ words }) => words);
}

interface RunningProgram {
  /** Its directory in /proc. */
  readonly folder: string;
  readonly words: string[];
}

export async function findRunning(root: string, program: string): Promise<RunningProgram[]> {
  const ids = (await readdir(join(root, "proc")).catch(() => [])).filter((name) =>
    /^\d+$/.test(name),
  );
  const found: RunningProgram[] = [];
  for (const id of ids) {
    const folder = join(root, "proc", id);
    const line = await readFile(join(folder, "cmdline"), "utf8").catch(() => "");
    const [command = "", ...words] = line.split("\0");
    if (basename(command) === program)
      found.push({ folder, words: words.filter((word) => word !== "") });
  }
  return found;
}

/** Returns the value of a flag (`--config FILE`, `--config=FILE` or an alias), or null. */
export function flagIn(words: readonly string[], names: readonly string[]): string | null {
  for (const [index, word] of words.entries()) {
    const [name = "", value] = word.split("=", 2);
    if (names.includes(name)) return value ?? words[index + 1] ?? null;
  }
  return null;
}
