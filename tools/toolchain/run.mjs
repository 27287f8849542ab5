// Runs the programs of an install, and keeps two installs apart.

import { spawn, spawnSync } from "node:child_process";
import { closeSync, openSync } from "node:fs";

const lockWaitMsMax = 30 * 60_000;
/** @type {number[]} The descriptors of the locks that this process holds. */
const locks = [];

/**
 * The install of a killed `npm start` goes on, and a second one beside it would damage both. Child processes
 * inherit the lock, so it lasts until the last of them ends. A system without flock has no lock.
 *
 * @template T
 * @param {string} path A file or directory.
 * @param {string} holder Names the other process that may hold the lock.
 * @param {() => Promise<T>} work
 * @returns {Promise<T>}
 */
export async function withLock(path, holder, work) {
  const lock = openSync(path, "r");
  locks.push(lock);
  try {
    /** @type {import("node:child_process").StdioOptions} */
    const stdio = ["ignore", "ignore", "ignore", lock];
    if (spawnSync("flock", ["-n", "3"], { stdio }).status === 1) {
      say(`waiting for ${holder} to end`);
      const { error } = spawnSync("flock", ["3"], { stdio, timeout: lockWaitMsMax });
      if (error) throw new Error(`${holder} has not ended; stop it, and try again`);
    }
    return await work();
  } finally {
    locks.pop();
    closeSync(lock);
  }
}

/**
 * @param {string} command
 * @param {string[]} args
 * @param {{ env?: NodeJS.ProcessEnv | undefined, showWarnings?: boolean }} [options]
 * @returns {Promise<{ failure: string | null, stdout: string, output: string }>} `output` has both streams.
 */
export async function capture(command, args, { env = process.env, showWarnings = false } = {}) {
  const child = spawn(command, args, { env, stdio: ["ignore", "pipe", "pipe", ...locks] });
  let stdout = "";
  let output = "";
  child.stdout?.on("data", (chunk) => {
    stdout += chunk;
    output += chunk;
  });
  if (showWarnings) child.stderr?.pipe(process.stderr);
  else child.stderr?.on("data", (chunk) => (output += chunk));
  const failure = await new Promise((resolve) => {
    child.on("error", (error) => resolve(error.message));
    child.on("close", (code, signal) =>
      resolve(code === 0 ? null : (signal ?? `exit code ${code}`)),
    );
  });
  return { failure, stdout, output };
}

/**
 * @param {string} command
 * @param {string[]} args
 * @param {NodeJS.ProcessEnv} [env]
 * @returns {Promise<string>} the standard output.
 * @throws {Error} with the end of the program's output.
 */
export async function run(command, args, env) {
  const { failure, stdout, output } = await capture(command, args, { env });
  if (failure === null) return stdout;
  const lastLines = output.trim().split("\n").slice(-10).join("\n");
  throw new Error(`${command} failed: ${failure}\n${lastLines}`);
}

/** @param {string} text */
export function say(text) {
  process.stderr.write(`sampan: ${text}\n`);
}
