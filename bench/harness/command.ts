// Runs a command to its end, and measures its time and its peak memory.

import { spawn } from "node:child_process";
import { once } from "node:events";
import { readMemory } from "./process.ts";

export interface Usage {
  readonly seconds: number;
  readonly megabytes: number;
}

const memoryPollMs = 10;
const outputCharsMax = 4_000;

/** Throws with the end of the output if the command fails. */
export async function measureCommand(
  file: string,
  args: readonly string[],
  env: Readonly<Record<string, string>> = {},
): Promise<Usage> {
  const startMs = performance.now();
  const child = spawn(file, args, {
    stdio: ["ignore", "pipe", "pipe"],
    env: { ...process.env, ...env },
  });
  let output = "";
  for (const stream of [child.stdout, child.stderr]) {
    stream.on("data", (chunk) => {
      output = `${output}${chunk}`.slice(-outputCharsMax);
    });
  }
  let megabytes = 0;
  const poll = setInterval(() => {
    // The kernel tracks the peak, but reports none for a process that has exited.
    megabytes = readMemory(child.pid ?? 0).recent || megabytes;
  }, memoryPollMs);
  const [code] = await once(child, "exit").finally(() => clearInterval(poll));
  if (code !== 0) throw new Error(`${file} ${args[0]} exited with ${code}: ${output}`);
  return { seconds: (performance.now() - startMs) / 1000, megabytes };
}
