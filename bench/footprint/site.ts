// The folder and the processes of one measurement. They get an almost empty environment, because
// variables such as NODE_EXTRA_CA_CERTS change the cost of a start.

import { mkdtempSync, rmSync } from "node:fs";
import { join } from "node:path";
import { type Child, findCommand, launch } from "#harness/command";
import { isListening } from "#harness/probes";
import type { Build } from "../contenders/sampan.ts";
import { type Running, untilQuiet, usageOf } from "../harness/process.ts";
import { median } from "../harness/result.ts";

type Settings = Build["settings"];

export type Server = Omit<Running, "name" | "url">;

export interface Site {
  readonly directory: string;
  /** Runs a command of Sampan to its end, and returns its output. */
  run(build: Build, args: readonly string[], settings?: Settings): Promise<string>;
  /** Waits for the log line `ready`, because a probe would add to the cost of the start. */
  serve(build: Build, args: readonly string[], settings?: Settings): Promise<Server>;
  /** Starts another program, and waits until it listens. */
  serveAt(address: string, command: string, args: readonly string[]): Promise<Server>;
}

const readiness = { timeoutMs: 120_000 };
/** Each workload runs once as a warm-up, and then this often. */
export const repeats = 3;

/** `home` outlasts the site, and with it the compile cache. */
export async function withSite<T>(home: string, use: (site: Site) => Promise<T>): Promise<T> {
  const directory = mkdtempSync(join(home, "site-"));
  const children: Child[] = [];
  const common = {
    PATH: process.env["PATH"],
    HOME: home,
    TMPDIR: home,
    SAMPAN_ADVISORY_FEED: "off",
  };

  function start(command: string, args: readonly string[], settings: Settings = {}): Child {
    const environment = { ...common, ...settings };
    const child = launch(command, args, {
      directory,
      environment,
      inheritEnvironment: false,
      onInterrupt: "SIGKILL",
    });
    children.push(child);
    return child;
  }
  const startSampan = (build: Build, args: readonly string[], settings?: Settings) =>
    start(process.execPath, [build.program, ...args], { ...build.settings, ...settings });

  try {
    return await use({
      directory,
      run: (build, args, settings) => startSampan(build, args, settings).succeeded(),
      async serve(build, args, settings) {
        const child = startSampan(build, [...args, "--admin-listen", "off"], settings);
        await child.ready(() => child.output().includes('"msg":"ready"'), readiness);
        return serverOf(child);
      },
      async serveAt(address, command, args) {
        const child = start(findCommand(command) ?? command, args);
        await child.ready(() => isListening(address), readiness);
        return serverOf(child);
      },
    });
  } finally {
    await Promise.all(children.map((child) => child.kill()));
    rmSync(directory, { recursive: true, force: true, maxRetries: 5 });
  }
}

function serverOf({ process: { pid = 0 }, stop }: Child): Server {
  return { ...usageOf(pid), pid, stop };
}

/** Waits up to 30 s for 2 s in which the server uses at most two clock ticks. */
export async function untilIdle(server: Server): Promise<void> {
  await untilQuiet(server, 2_000, 30_000, 1 / 80);
}

/** Returns the median CPU time of `work` after a warm-up. */
export async function medianCpuSeconds(
  cpuSeconds: () => number,
  work: () => Promise<unknown>,
): Promise<number> {
  await work();
  const spent: number[] = [];
  while (spent.length < repeats) {
    const before = cpuSeconds();
    await work();
    spent.push(cpuSeconds() - before);
  }
  return median(spent);
}
