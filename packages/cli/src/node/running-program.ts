// Finds installed programs and the arguments of running processes.

import { access, constants, readdir, readFile, stat } from "node:fs/promises";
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
export async function argumentsOfRunning(
  root: string,
  program: string,
  isHostOnly = false,
): Promise<string[][]> {
  return (await findRunning(root, program, isHostOnly)).map(({ words }) => words);
}

interface RunningProgram {
  /** Its directory in /proc. */
  readonly folder: string;
  readonly words: string[];
}

/** Any user and any pod can give a process any name and arguments. `isHostOnly` leaves theirs out. */
export async function findRunning(
  root: string,
  program: string,
  isHostOnly = false,
): Promise<RunningProgram[]> {
  const ids = (await readdir(join(root, "proc")).catch(() => [])).filter((name) =>
    /^\d+$/.test(name),
  );
  const found: RunningProgram[] = [];
  for (const id of ids) {
    const folder = join(root, "proc", id);
    const readLine = () => readFile(join(folder, "cmdline"), "utf8").catch(() => "");
    const line = await readLine();
    const [command = "", ...words] = line.split("\0");
    if (basename(command) !== program) continue;
    const isTrusted = () => isHostProcess(root, folder).catch(() => false);
    // The process may run another program, or its ID may be reused, between two reads.
    if (!isHostOnly || ((await isTrusted()) && line === (await readLine()) && (await isTrusted())))
      found.push({ folder, words: words.filter((word) => word !== "") });
  }
  return found;
}

/** True if this user has started the process, outside any container. */
async function isHostProcess(root: string, folder: string): Promise<boolean> {
  const setUserId = 0o4000;
  const [, uid] = /^Uid:\s+(\d+)/m.exec(await readFile(join(folder, "status"), "utf8")) ?? [];
  if (Number(uid) !== process.getuid?.()) return false;
  if (((await stat(join(folder, "exe"))).mode & setUserId) !== 0) return false;
  const [ours, theirs] = await Promise.all([stat(root), stat(join(folder, "root"))]);
  return ours.dev === theirs.dev && ours.ino === theirs.ino;
}

/** Returns the value of a flag (`--config FILE`, `--config=FILE` or an alias), or null. */
export function flagIn(words: readonly string[], names: readonly string[]): string | null {
  for (const [index, word] of words.entries()) {
    const [name = "", value] = word.split("=", 2);
    if (names.includes(name)) return value ?? words[index + 1] ?? null;
  }
  return null;
}
