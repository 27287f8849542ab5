// A process that makes or applies one delta as a server does, and prints what that has cost.
//
//   one-task.js make BASE TARGET DELTA
//   one-task.js apply BASE TARGET DELTA DIGEST

import { fstatSync, openSync, statSync } from "node:fs";
import { writeFile } from "node:fs/promises";
import { dirname } from "node:path";
import { createThreadedCodec, type FileContent } from "@sampan/delta";
import { createNodeEnv } from "@sampan/env/node";
import { readMemory, resetPeak } from "../harness/process.ts";

export interface Cost {
  /** It includes the start of the thread, and the temporary file. */
  readonly cpuSeconds: number;
  /** The growth of the peak resident memory. */
  readonly megabytes: number;
}

function open(path: string): FileContent {
  const fd = openSync(path, "r");
  return { fd, size: fstatSync(fd).size };
}

const [type, base = "", target = "", delta = "", digest = ""] = process.argv.slice(2);
const env = createNodeEnv({ service: "bench", log: { level: "error", format: "json" } });
const codec = createThreadedCodec(env, { directory: dirname(delta) });
const { size } = statSync(target);
resetPeak(process.pid);
const before = { cpu: process.cpuUsage(), megabytes: readMemory(process.pid).now };
const result = await (type === "make"
  ? codec.make({ base: open(base), target: open(target), bytesMax: size })
  : codec.apply({ base: open(base), delta: open(delta), digest, size }));
const { user, system } = process.cpuUsage(before.cpu);
const megabytes = readMemory(process.pid).recent - before.megabytes;
if (!result.ok) throw new Error(result.error.message);
using output = result.value;
if (type === "make") await writeFile(delta, output.read());
await codec.close();
console.log(JSON.stringify({ cpuSeconds: (user + system) / 1e6, megabytes } satisfies Cost));
