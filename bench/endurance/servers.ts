// Starts servers with the probe, and measures them.

import { mkdirSync, readdirSync, readFileSync } from "node:fs";
import { readlink } from "node:fs/promises";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { type Child, startDaemon, tryRun } from "#harness/command";
import { preloadLibrary } from "#harness/preload";
import { root } from "#harness/root";
import { type Command, cpuSeconds } from "../harness/process.ts";
import type { Memory, Message } from "./probe.ts";

export type ServerCommand = Pick<Command, "name" | "args" | "env" | "url" | "readyPath">;

export interface Server {
  readonly name: string;
  readonly url: string;
  readonly data: string;
  readonly child: Child;
}

export interface Sample extends Memory {
  /** The rest of the RSS: other threads' heaps, their stacks and the gaps between allocations. */
  readonly otherBytes: number;
  readonly descriptors: number;
  readonly cpuSeconds: number;
  readonly storedBytes: number;
  readonly sockets: number;
  /** These are not counted as descriptors, because their number rises until the next compaction. */
  readonly sstFiles: number;
  /** These are not counted as RSS, because the kernel evicts and reloads a program's pages at will. */
  readonly mappedFileBytes: number;
}

export interface Servers {
  /** A server finds the data of an earlier one with the same name. */
  start(command: ServerCommand): Promise<Server>;
  killAll(): Promise<void>;
}

const probe = fileURLToPath(new URL("./probe.js", import.meta.url));
/**
 * V8 optimizes a function after thousands of calls, so under a light load its code grows for hours. With
 * these flags, a function gets its code and feedback at its first call, and keeps them.
 */
const steadyCodeFlags = [
  "--max-opt=1",
  "--always-sparkplug",
  "--no-lazy-feedback-allocation",
  "--no-flush-bytecode",
];
/** A server that does not answer the probe for this long is killed, which fails the run. */
const answerMsMax = 180_000;

export function createServers(directory: string): Servers {
  const children = new Map<string, Child>();
  const library = preloadLibrary(join(root, "bench", "endurance"), ["allocated.c"]);
  // Unlike --import, --require leaves the thread pool unused until the program has sized it.
  const flags = [
    ...steadyCodeFlags,
    "--expose-gc",
    "--disable-warning=ExperimentalWarning",
    "--require",
    probe,
  ];
  return {
    async start({ name, args, env, url, readyPath }) {
      const data = join(directory, name, "data");
      mkdirSync(join(directory, name), { recursive: true });
      const child = startDaemon(process.execPath, [...flags, ...args], {
        environment: {
          ...env,
          SAMPAN_DATA: data,
          SAMPAN_LOG_LEVEL: "warn",
          ENDURANCE_LIBRARY: library,
        },
        logFile: join(directory, `${name}.log`),
        ipc: true,
      });
      children.set(name, child);
      const isReady = async () => (await fetch(url + readyPath)).status < 500;
      await child.ready(isReady, { retryErrors: true, pollMs: 250 });
      return { name, url, data, child };
    },
    async killAll() {
      await Promise.all([...children.values()].map((child) => child.kill()));
    },
  };
}

/** Makes the server lose this much memory in its heap, and as much outside it. */
export function leak({ child }: Server, leakBytes: number): void {
  child.process.send({ leakBytes } satisfies Message, () => {});
}

/** The RSS leaves out `rocksBytes` and `mappedFileBytes`. */
export async function measure({ child, data }: Server): Promise<Sample> {
  const late = setTimeout(() => void child.kill(), answerMsMax);
  // If the server has ended, `nextMessage` reports that with its log.
  child.process.send("measure" satisfies Message, () => {});
  const memory = await child.nextMessage<Memory>().finally(() => clearTimeout(late));
  const { pid = 0 } = child.process;
  const targetOf = (name: string) => readlink(`/proc/${pid}/fd/${name}`).catch(() => "closed");
  const open = await Promise.all(readdirSync(`/proc/${pid}/fd`).map(targetOf));
  const sstFiles = open.filter((target) => target.endsWith(".sst")).length;
  const status = readFileSync(`/proc/${pid}/status`, "utf8");
  const mappedFileBytes = 1024 * Number(/^RssFile:\s*(\d+)/m.exec(status)?.[1]);
  const rssBytes = memory.rssBytes - mappedFileBytes - memory.rocksBytes;
  return {
    ...memory,
    rssBytes,
    otherBytes: rssBytes - memory.heapBytes - memory.bufferBytes - memory.nativeBytes,
    mappedFileBytes,
    descriptors: open.length - sstFiles,
    sockets: open.filter((target) => target.startsWith("socket:")).length,
    sstFiles,
    cpuSeconds: cpuSeconds(pid),
    // du prints the total even if it fails on a file that has just been deleted.
    storedBytes: Number.parseInt((await tryRun("du", ["-sb", data])).stdout, 10),
  };
}
