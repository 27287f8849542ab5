// The command that starts this program. Messages print it, so that they work when copied.

import { realpathSync } from "node:fs";
import { basename, delimiter, extname, isAbsolute, join, sep } from "node:path";
import { isLoopback } from "@sampan/env/parse";
import type { Terminal } from "./terminal.ts";

export interface Launch {
  /** The absolute path by which Node was given the program, which may be a link. */
  readonly script: string;
  readonly workingDirectory: string;
  readonly environment: Terminal["environment"];
  /** The clone that the program is part of, or null if it is installed. */
  readonly clone: string | null;
}

/** The scripts that the launchers of the release archive start. */
const archiveScript = /\/lib\/sampan\/packages\/cli\/bin\/\w+\.cjs$/;

/**
 * Returns `npx sampan` only inside a clone. The package is not published, so anywhere else npx would
 * download and run somebody else's package of that name.
 */
export function detectProgram({ script, workingDirectory, environment, clone }: Launch): string {
  const isInClone = clone !== null && join(workingDirectory, sep).startsWith(join(clone, sep));
  if (isInClone && environment["npm_command"] !== undefined) return "npx sampan";
  const program = clone === null ? script.replace(archiveScript, "/bin/sampan") : script;
  if (firstInPath(environment["PATH"] ?? "") === realPath(program)) return "sampan";
  return extname(program) === "" ? shellWord(program) : `node ${shellWord(program)}`;
}

export function programName(terminal: Pick<Terminal, "program">): string {
  return terminal.program ?? "sampan";
}

/** Rewrites the commands that a message quotes in backticks. */
export function asCalledHere(text: string, terminal: Pick<Terminal, "program">): string {
  return text.replaceAll("`sampan ", () => `\`${programName(terminal)} `);
}

/** Returns the command with which a machine joins the supernode at `address`. */
export function commandToJoin(
  program: string,
  { address, token }: { readonly address: string; readonly token: string },
): string {
  // How this process was started says nothing about another machine, which may have no clone.
  const isForThisMachine = isLoopback(address.slice(0, address.lastIndexOf(":")));
  if (!isForThisMachine) return `sampan agent join ${address} --token ${token}`;
  // Sampan hides a token in its own arguments from other users, but npx and its shell do not.
  if (program === "npx sampan")
    return `SAMPAN_JOIN_TOKEN=${token} ${program} agent join ${address}`;
  return `${program} agent join ${address} --token ${token}`;
}

/** Skips the `.bin` directories that npm adds to PATH, because the user's shell does not have them. */
function firstInPath(path: string): string | undefined {
  return path
    .split(delimiter)
    .filter((directory) => isAbsolute(directory) && basename(directory) !== ".bin")
    .map((directory) => realPath(join(directory, commandFile())))
    .find((found) => found !== null);
}

/** On Windows, npm installs a command as a script, not a link, and the package beside it. */
function commandFile(): string {
  return process.platform === "win32"
    ? "node_modules/sampan/packages/cli/bin/sampan.cjs"
    : "sampan";
}

function realPath(path: string): string | null {
  try {
    return realpathSync(path);
  } catch {
    return null;
  }
}

export function shellWord(text: string): string {
  if (/^[\w@%+=:,./-]+$/.test(text)) return text;
  // The Windows command prompt knows only double quotes.
  return process.platform === "win32"
    ? `"${text.replaceAll('"', '""')}"`
    : `'${text.replaceAll("'", "'\\''")}'`;
}
