// A star of network namespaces: an origin and N nodes, each with a link that is rate-limited in
// both directions. The names contain this process's ID, so that a later run can clean up after a
// killed one.

import { existsSync } from "node:fs";
import { type Child, isInstalled, type LaunchOptions, launch, tryRunSync } from "#harness/command";
import { cpuSeconds, readMemory, resetPeak } from "../harness/process.ts";
import { BenchRefusal } from "../harness/result.ts";
import type { Links } from "./bound.ts";

const prefix = "sampan-bench";
/** The token bucket's burst size, and the longest time that a packet may be queued. */
const burst = "128kb";
const latency = "50ms";
/** Linux's default, set explicitly: others, such as BBR, periodically pause long connections. */
const congestionControl = "cubic";
const network = "10.77.0.0/16";

export interface Host {
  readonly address: string;
  /** The file of its network namespace. */
  readonly network: string;
  /** Starts a program in the host's network. */
  launch(file: string, args: readonly string[], options?: LaunchOptions): Child;
  /** Returns the IDs of the host's running processes. */
  pids(): number[];
  /** Returns the bytes that the host has sent. */
  sentBytes(): number;
  /** Returns the CPU time of the host's running processes. */
  cpuSeconds(): number;
  /** Returns the largest peak memory of any of its processes, in MB. */
  memoryPeak(): number;
  /** Makes the current memory of each process its peak. */
  resetMemoryPeak(): void;
}

export interface Star {
  readonly links: Links;
  readonly origin: Host;
  readonly nodes: readonly Host[];
  /** Kills the remaining processes and deletes the namespaces. It is idempotent. */
  remove(): void;
}

export function starMissing(): string | null {
  if (!isInstalled("ip") || !isInstalled("tc")) return "ip and tc: apt-get install iproute2";
  if (process.getuid?.() !== 0) return "network namespaces need root: sudo npm run bench -- p2p …";
  return null;
}

export function createStar(links: Links): Star {
  sweepStars();
  const hub = `${prefix}-${process.pid}-hub`;
  const remove = () => removeNamespaces((pid) => pid === process.pid);
  try {
    ip("netns", "add", hub);
    ip("-n", hub, "link", "add", "bridge", "type", "bridge");
    ip("-n", hub, "link", "set", "bridge", "up");
    const hosts = Array.from({ length: links.nodes + 1 }, (_, index) =>
      addHost(hub, index, links.rate),
    );
    const [origin, ...nodes] = hosts;
    if (origin === undefined) throw new BenchRefusal("the network has no origin host");
    return { links, origin, nodes, remove };
  } catch (error) {
    remove();
    throw error;
  }
}

function addHost(hub: string, index: number, rate: number): Host {
  const name = `${prefix}-${process.pid}-${index}`;
  const port = `port${index}`;
  const address = `10.77.${index >> 7}.${(index & 127) + 10}`;
  ip("netns", "add", name);
  ip("link", "add", "up0", "netns", name, "type", "veth", "peer", "name", port, "netns", hub);
  ip("-n", hub, "link", "set", port, "master", "bridge", "up");
  ip("-n", name, "link", "set", "lo", "up");
  ip("-n", name, "address", "add", `${address}/16`, "dev", "up0");
  ip("-n", name, "link", "set", "up0", "up");
  const route = ["dev", "up0", "src", address, "congctl", congestionControl];
  ip("-n", name, "route", "replace", network, ...route);
  for (const [namespace, device] of [
    [name, "up0"],
    [hub, port],
  ] as const) {
    if (rate === Number.POSITIVE_INFINITY) break;
    const limit = ["rate", `${rate}bit`, "burst", burst, "latency", latency];
    run("tc", ["-n", namespace, "qdisc", "add", "dev", device, "root", "tbf", ...limit]);
  }
  return {
    address,
    network: `/run/netns/${name}`,
    launch: (file, args, options) => launch("ip", ["netns", "exec", name, file, ...args], options),
    pids: () => pidsIn(name),
    sentBytes: () => sentBytes(name),
    cpuSeconds: () => sum(eachPid(name, cpuSeconds)),
    memoryPeak: () => Math.max(0, ...eachPid(name, (pid) => readMemory(pid).recent)),
    resetMemoryPeak: () => pidsIn(name).forEach(resetPeak),
  };
}

function pidsIn(namespace: string): number[] {
  const lines = run("ip", ["netns", "pids", namespace]).split("\n");
  return lines.filter((line) => line !== "").map(Number);
}

/** Counts a process that exits during the read as 0. */
function eachPid(namespace: string, read: (pid: number) => number): number[] {
  return pidsIn(namespace).map((pid) => {
    try {
      return read(pid);
    } catch (error) {
      if (existsSync(`/proc/${pid}`)) throw error;
      return 0;
    }
  });
}

export function sum(figures: readonly number[]): number {
  return figures.reduce((total, each) => total + each, 0);
}

function sentBytes(namespace: string): number {
  const [device] = JSON.parse(run("ip", ["-n", namespace, "-s", "-j", "link", "show", "up0"]));
  return Number(device.stats64.tx.bytes);
}

/** Removes the namespaces of runs whose process no longer exists. */
function sweepStars(): void {
  removeNamespaces((pid) => !existsSync(`/proc/${pid}`));
}

function removeNamespaces(isOurs: (pid: number) => boolean): void {
  for (const line of run("ip", ["netns", "list"]).split("\n")) {
    const name = line.split(" ")[0] ?? "";
    const [, pid] = /^sampan-bench-(\d+)-\w+$/.exec(name) ?? [];
    if (pid === undefined || !isOurs(Number(pid))) continue;
    // The namespace contains only processes that the benchmark started.
    pidsIn(name).forEach(killIfThere);
    ip("netns", "delete", name);
  }
}

function killIfThere(pid: number): void {
  try {
    process.kill(pid, "SIGKILL");
  } catch {
    // The process has already exited.
  }
}

function ip(...args: string[]): void {
  run("ip", args);
}

function run(file: string, args: readonly string[]): string {
  const { code, stdout, stderr } = tryRunSync(file, args);
  if (code !== 0) throw new BenchRefusal(`${file} ${args.join(" ")}: ${stderr.trim()}`);
  return stdout;
}
