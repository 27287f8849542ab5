// Runs a scenario of child.ts in a child process.

import { spawn } from "node:child_process";
import { fileURLToPath } from "node:url";

export interface Ended {
  readonly code: number | null;
  readonly signal: NodeJS.Signals | null;
  /** The parsed lines of its output. */
  readonly findings: unknown[];
  readonly errors: string;
}

interface ScenarioOptions {
  readonly environment?: NodeJS.ProcessEnv;
  readonly execArgv?: readonly string[];
  /** Kills the child once it has printed this many lines. */
  readonly killAfterLines?: number;
}

export function runScenario(
  name: string,
  directory: string,
  options: ScenarioOptions = {},
): Promise<Ended> {
  const { environment = {}, execArgv = [], killAfterLines = Number.POSITIVE_INFINITY } = options;
  const script = fileURLToPath(new URL("./child.js", import.meta.url));
  const child = spawn(process.execPath, [...execArgv, script, name, directory], {
    stdio: ["ignore", "pipe", "pipe"],
    env: { ...process.env, ...environment },
  });
  const output = { out: "", errors: "" };
  child.stderr.on("data", (chunk) => {
    output.errors += chunk;
  });
  child.stdout.on("data", (chunk) => {
    output.out += chunk;
    if (output.out.split("\n").length > killAfterLines) child.kill("SIGKILL");
  });
  return new Promise((resolve, reject) => {
    child.on("error", reject);
    child.on("close", (code, signal) => {
      const lines = output.out.split("\n").slice(0, -1);
      resolve({ code, signal, findings: lines.map((line) => JSON.parse(line)), ...output });
    });
  });
}
