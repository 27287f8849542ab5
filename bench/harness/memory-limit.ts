// Runs a server in a cgroup of its own with a memory limit, as a container would.

import { randomUUID } from "node:crypto";
import { mkdir, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { hierarchies, removeCgroup } from "#clients/kubernetes/cluster/cgroups";
import { run } from "#harness/command";

export interface Cgroup {
  /** The words before a command that make it run in the cgroup, under the same process id. */
  readonly prefix: readonly string[];
  remove(): Promise<void>;
}

export interface MemoryLimit {
  readonly megabytes: number;
  /** Returns a new cgroup, or null if this machine allows none. */
  createCgroup(): Promise<Cgroup | null>;
  /** Whether a server has run under the limit. */
  wasApplied(): boolean;
}

export function createMemoryLimit(megabytes: number): MemoryLimit {
  const bytes = Math.round(megabytes * 1e6);
  let available: Promise<boolean> | null = null;
  let wasApplied = false;
  return {
    megabytes,
    wasApplied: () => wasApplied,
    async createCgroup() {
      available ??= isAvailable(bytes);
      wasApplied = await available;
      return wasApplied ? createCgroup(bytes) : null;
    },
  };
}

/** Asks Node for its limit, because a store sizes its memory from that answer. */
async function isAvailable(bytes: number): Promise<boolean> {
  try {
    const { prefix, remove } = await createCgroup(bytes);
    const [file, ...args] = [...prefix, process.execPath, "--print", "process.constrainedMemory()"];
    const seen = Number(
      await run(file, args, { environment: { FORCE_COLOR: "0" } }).finally(remove),
    );
    if (seen > 0 && seen <= bytes) return true;
    throw new Error(`Node reports a limit of ${seen} bytes`);
  } catch (error) {
    console.error(
      `cannot limit the store's memory: ${error instanceof Error ? error.message : error}\n` +
        "The limit needs root, and cgroup v1 or systemd. Without it, the store sizes its memory " +
        "from the whole machine, and its peak may pass the target.",
    );
    return false;
  }
}

async function createCgroup(bytes: number): Promise<Cgroup> {
  const parent = hierarchies().find(({ options }) => options === "memory")?.current;
  if (parent === undefined) {
    // In cgroup v2, a cgroup that has processes cannot limit its children, so systemd provides one.
    const limits = [`--property=MemoryMax=${bytes}`, "--property=MemorySwapMax=0"];
    const prefix = ["systemd-run", "--scope", "--quiet", "--no-ask-password", ...limits, "--"];
    return { prefix, remove: async () => {} };
  }
  const name = `sampan-bench-${randomUUID()}`;
  const folder = join(parent, name);
  await mkdir(folder);
  await writeFile(join(folder, "memory.limit_in_bytes"), String(bytes));
  await writeFile(join(folder, "memory.swappiness"), "0");
  return {
    prefix: ["sh", "-c", 'echo $$ >"$0" && exec "$@"', join(folder, "cgroup.procs")],
    remove: () => removeCgroup(name),
  };
}
