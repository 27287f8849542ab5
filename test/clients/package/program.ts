// Runs an installed `sampan` with a home directory of its own, and none of this process's environment.

import { mkdtemp } from "node:fs/promises";
import { join } from "node:path";
import { launch } from "../../harness/command.ts";
import { returns200 } from "../../harness/probes.ts";
import type { Installation } from "./installing.ts";

export interface Shell {
  readonly program: string;
  /** Also the working directory. */
  readonly home: string;
  readonly environment: Readonly<Record<string, string>>;
  readonly user?: { readonly uid: number; readonly gid: number };
}

export interface Running {
  /** Standard output and standard error so far. */
  output(): string;
  /** Resolves to the exit code. */
  readonly ended: Promise<number | null>;
  /** Waits until the URL returns 200. */
  ready(url: string): Promise<void>;
  stop(): Promise<void>;
}

/** Only ends a process that hangs. */
const timeoutMs = 600_000;

/** By default the PATH has no compiler. */
export async function createShell(
  { prefix, program, path }: Installation,
  environment: Shell["environment"] = {},
): Promise<Shell> {
  const home = await mkdtemp(join(prefix, "..", "home-"));
  return {
    program,
    home,
    environment: { HOME: home, PATH: path, SAMPAN_ADVISORY_FEED: "off", ...environment },
  };
}

export function start(shell: Shell, args: readonly string[]): Running {
  const { program, home: directory, environment, user } = shell;
  const options = { directory, environment, user, timeoutMs, inheritEnvironment: false };
  const child = launch(program, args, options);
  const ended = child.ended.then(({ code }) => code);
  // If the program cannot start, `ready` reports the cause.
  ended.catch(() => {});
  return {
    output: child.output,
    ended,
    ready: (url) => child.ready(() => returns200(url)),
    stop: async () => {
      await child.kill("SIGTERM");
      await ended;
    },
  };
}

/** Returns the output of a command, and throws if it exits with another code. */
export async function finish(shell: Shell, args: readonly string[], code = 0): Promise<string> {
  const running = start(shell, args);
  const actual = await running.ended;
  if (actual === code) return running.output();
  throw new Error(`sampan ${args.join(" ")} exited with ${actual}:\n${running.output()}`);
}
