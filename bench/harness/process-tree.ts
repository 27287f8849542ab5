// Sums the CPU time and memory of processes that the benchmark did not start, and their descendants.

import { readdirSync, readFileSync } from "node:fs";
import { errorCode } from "@sampan/env";
import { childrenCpuSeconds, cpuSeconds, type Running } from "./process.ts";

export type Usage = Pick<Running, "cpuSeconds" | "memory" | "startRecentPeak" | "stop">;

const sampleMs = 2_000;

/**
 * Memory is the proportional set size, so shared pages count once. Its peaks are sampled, and may
 * be too low. Without `roots`, every figure is NaN.
 */
export function watchProcesses(roots: readonly number[]): Usage {
  let peak = 0;
  let recent = 0;
  const memory = () => {
    const now = sumOverTree(
      roots,
      (pid) => (fieldOf(`/proc/${pid}/smaps_rollup`, "Pss") * 1024) / 1e6,
    );
    peak = Math.max(peak, now);
    recent = Math.max(recent, now);
    return { now, peak, recent };
  };
  const timer = setInterval(memory, sampleMs);
  return {
    cpuSeconds: () => treeCpuSeconds(roots),
    memory,
    startRecentPeak() {
      recent = 0;
    },
    stop: async () => clearInterval(timer),
  };
}

/** Includes the descendants that have exited. */
export function treeCpuSeconds(roots: readonly number[]): number {
  return sumOverTree(roots, (pid) => cpuSeconds(pid) + childrenCpuSeconds(pid));
}

function sumOverTree(roots: readonly number[], read: (pid: number) => number): number {
  if (roots.length === 0) return Number.NaN;
  return treeOf(roots).reduce((total, pid) => total + unlessGone(read, pid), 0);
}

function treeOf(roots: readonly number[]): number[] {
  const parentOf = (pid: number) => fieldOf(`/proc/${pid}/status`, "PPid");
  const pids = readdirSync("/proc").map(Number).filter(Number.isInteger);
  const all = pids.map((pid) => ({ pid, parent: unlessGone(parentOf, pid) }));
  const tree = new Set(roots);
  for (const member of tree) {
    for (const { pid, parent } of all) if (parent === member) tree.add(pid);
  }
  return [...tree];
}

function fieldOf(file: string, name: string): number {
  return Number(new RegExp(`^${name}:\\s+(\\d+)`, "m").exec(readFileSync(file, "utf8"))?.[1] ?? 0);
}

/** Returns 0 if the process or thread has exited. */
export function unlessGone<Value>(read: (pid: number) => Value, pid: number): Value | 0 {
  try {
    return read(pid);
  } catch (error) {
    if (errorCode(error) === "ENOENT" || errorCode(error) === "ESRCH") return 0;
    throw error;
  }
}
