// Runs `sampan` commands as the administrator, and waits for what they do.

import { spawn } from "node:child_process";
import { existsSync, readdirSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";
import { launcher } from "../registry/server.ts";

export const password = "crash-test-password";
const passphrase = "crash-test-passphrase";
/** Only there to end a round that hangs. */
const waitMsMax = 300_000;

export interface Command {
  /** Resolves with the exit code, or with null after a kill. */
  readonly exited: Promise<number | null>;
  /** Resolves with the standard output. Throws unless the exit code is 0. */
  succeeded(): Promise<string>;
  /** Polls until the condition holds. Throws if the command ends first. */
  until(what: string, holds: () => boolean | Promise<boolean>, pollMs?: number): Promise<void>;
  /** SIGKILL; resolves when the process is gone. */
  kill(): Promise<void>;
}

export function startCommand(...args: string[]): Command {
  const name = `sampan ${args.slice(0, 2).join(" ")}`;
  const child = spawn(process.execPath, [launcher(), ...args], {
    stdio: ["ignore", "pipe", "pipe"],
    env: {
      ...process.env,
      SAMPAN_USER: "admin",
      SAMPAN_PASSWORD: password,
      SAMPAN_BACKUP_PASSPHRASE: passphrase,
    },
    timeout: waitMsMax,
    killSignal: "SIGKILL",
  });
  let stdout = "";
  let output = "";
  let isRunning = true;
  child.stdout.on("data", (chunk: Buffer) => {
    stdout += chunk;
    output += chunk;
  });
  child.stderr.on("data", (chunk: Buffer) => {
    output += chunk;
  });
  const exited = new Promise<number | null>((resolve) => {
    child.on("close", (code) => {
      isRunning = false;
      resolve(code);
    });
  });
  const failure = (when: string) => {
    const end = child.signalCode ?? `exit code ${child.exitCode}`;
    return new Error(`${name} ended with ${end}${when}:\n${output.slice(-1_500)}`);
  };
  return {
    exited,
    succeeded: async () => {
      if ((await exited) !== 0) throw failure("");
      return stdout;
    },
    until: async (what, holds, pollMs = 20) => {
      for (let wasRunning = true; !(await holds()); wasRunning = isRunning) {
        if (!wasRunning) throw failure(` before ${what}`);
        await sleep(pollMs);
      }
    },
    kill: async () => {
      child.kill("SIGKILL");
      await exited;
    },
  };
}

/** Returns the names of the files at any depth of a directory, which may not exist yet. */
export function filesIn(directory: string): string[] {
  if (!existsSync(directory)) return [];
  const entries = readdirSync(directory, { recursive: true, withFileTypes: true });
  return entries.filter((entry) => entry.isFile()).map((entry) => entry.name);
}
