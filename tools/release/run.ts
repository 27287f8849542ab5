// Runs the programs that build a release.

import { spawnSync } from "node:child_process";

interface RunOptions {
  readonly directory?: string;
  /** Added to this process's environment. */
  readonly environment?: Readonly<Record<string, string>>;
}

const outputBytesMax = 1 << 26;

/** Returns the program's standard output. If it fails, throws with all that it printed. */
export function run(command: string, args: readonly string[], options: RunOptions = {}): string {
  const { status, stdout, stderr, error } = spawnSync(command, args, {
    cwd: options.directory,
    env: { ...process.env, LC_ALL: "C", ...options.environment },
    encoding: "utf8",
    maxBuffer: outputBytesMax,
  });
  if (error !== undefined) throw new Error(`cannot run ${command}: ${error.message}`);
  if (status !== 0) throw new Error(`${command} ${args.join(" ")} failed\n${stdout}${stderr}`);
  return stdout;
}
