// Collects the deprecation warnings of a test process and of every Node program that it starts. Tests
// capture or discard their children's output, so Node writes the warnings to a file instead.

import childProcess from "node:child_process";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { syncBuiltinESMExports } from "node:module";
import { tmpdir } from "node:os";
import { join } from "node:path";

const variable = "NODE_REDIRECT_WARNINGS";

export interface WarningLog {
  /** The variables that make a process write its warnings here. */
  readonly environment: Readonly<Record<string, string>>;
  /** Returns the warnings since the last call. */
  take(): { readonly text: string; readonly hasDeprecation: boolean };
  remove(): void;
}

export function openWarningLog(): WarningLog {
  const directory = mkdtempSync(join(tmpdir(), "sampan-warnings-"));
  const path = join(directory, "warnings");
  writeFileSync(path, "");
  let takenBytes = 0;
  return {
    environment: { [variable]: path },
    take() {
      const bytes = readFileSync(path);
      const text = bytes.toString("utf8", takenBytes);
      takenBytes = bytes.length;
      return { text, hasDeprecation: text.includes("DeprecationWarning: ") };
    },
    remove: () => rmSync(directory, { recursive: true }),
  };
}

/** In a process that has a log, passes it on even to children that get an environment of their own. */
export function passWarningLogOn(): void {
  const path = process.env[variable];
  if (path === undefined) return;
  // Every asynchronous function of node:child_process ends in this method.
  const prototype = childProcess.ChildProcess.prototype as unknown as {
    spawn(options: { envPairs: string[] }): unknown;
  };
  const { spawn } = prototype;
  prototype.spawn = function (options) {
    const isSet = options.envPairs.some((pair) => pair.startsWith(`${variable}=`));
    if (!isSet) options.envPairs.push(`${variable}=${path}`);
    return spawn.call(this, options);
  };
  const withLog = (argument: unknown): unknown => {
    if (typeof argument !== "object" || argument === null || Array.isArray(argument))
      return argument;
    const { env = process.env } = argument as { env?: NodeJS.ProcessEnv };
    return { ...argument, env: { [variable]: path, ...env } };
  };
  for (const name of ["spawnSync", "execFileSync", "execSync"] as const) {
    const run = childProcess[name] as (...args: unknown[]) => unknown;
    Object.assign(childProcess, { [name]: (...args: unknown[]) => run(...args.map(withLog)) });
  }
  syncBuiltinESMExports();
}
