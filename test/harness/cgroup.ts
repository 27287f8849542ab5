// Creates a cgroup with a memory limit below the one of this process, with cgroup v1 or v2.

import { existsSync, mkdirSync, readFileSync, rmdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";

export interface MemoryCgroup {
  /** Returns the arguments for `sh` that run a command in the cgroup. */
  shellArguments(command: readonly string[]): string[];
  /** Returns the memory that the kernel cannot reclaim. */
  anonymousBytes(): number;
  kills(): number;
  /** Its processes must have ended. */
  remove(): void;
}

/** The limit is on a parent of the command's cgroup, as with a systemd slice. */
export function createMemoryCgroup(limitBytes: number): MemoryCgroup {
  const memberships = readFileSync("/proc/self/cgroup", "utf8");
  const v1 = /^\d+:memory:(.*)$/m.exec(memberships)?.[1];
  const own = v1 ? `memory${v1}` : (/^0::(.*)$/m.exec(memberships)?.[1] ?? "");
  const parent = join("/sys/fs/cgroup", own, `sampan-test-${process.pid}`);
  const leaf = join(parent, "server");
  const limit = join(parent, v1 ? "memory.limit_in_bytes" : "memory.max");
  const swap = join(parent, v1 ? "memory.swappiness" : "memory.swap.max");
  mkdirSync(parent);
  if (!existsSync(limit)) {
    rmdirSync(parent);
    throw new Error(`cannot limit memory below the cgroup ${own}; run this from the root cgroup`);
  }
  writeFileSync(limit, String(limitBytes));
  if (existsSync(swap)) writeFileSync(swap, "0");
  mkdirSync(leaf);
  const read = (file: string, field: string): number => {
    const text = readFileSync(join(v1 ? leaf : parent, file), "utf8");
    return Number(new RegExp(`^${field} (\\d+)`, "m").exec(text)?.[1]);
  };
  return {
    shellArguments: (command) => [
      "-c",
      'echo $$ > "$0/cgroup.procs" && exec "$@"',
      leaf,
      ...command,
    ],
    anonymousBytes: () => read("memory.stat", v1 ? "rss" : "anon"),
    kills: () => read(v1 ? "memory.oom_control" : "memory.events", "oom_kill"),
    remove() {
      rmdirSync(leaf);
      rmdirSync(parent);
    },
  };
}
