// Holds running processes to a part of a core each, as a container's CPU limit would.

import { randomUUID } from "node:crypto";
import { mkdir, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { hierarchies, removeCgroup } from "#clients/kubernetes/cluster/cgroups";
import { BenchRefusal } from "./result.ts";

const periodMicroseconds = 100_000;
const unlimited = -1;
/** With eight times the default weight, a process gets its part on a busy machine too. */
const shares = 8 * 1024;

export interface CpuLimit {
  apply(pid: number): Promise<void>;
  /** Call this after the processes have ended. */
  remove(): Promise<void>;
}

/** Until `remove`, this process and its new children have the same weight, but no limit. */
export async function openCpuLimit(cores: number): Promise<CpuLimit> {
  const parent = hierarchies().find(({ options }) => options.split(",").includes("cpu"))?.current;
  if (parent === undefined || process.getuid?.() !== 0) {
    throw new BenchRefusal("cannot limit the stores' CPU time: that needs root and cgroup v1");
  }
  const names: string[] = [];
  const confine = async (pid: number, quotaMicroseconds: number) => {
    const name = `sampan-bench-${randomUUID()}`;
    await mkdir(join(parent, name));
    names.push(name);
    const set = (file: string, value: number) => writeFile(join(parent, name, file), `${value}`);
    await set("cpu.cfs_period_us", periodMicroseconds);
    await set("cpu.cfs_quota_us", quotaMicroseconds);
    await set("cpu.shares", shares);
    await set("cgroup.procs", pid);
  };
  await confine(process.pid, unlimited);
  return {
    apply: (pid) => confine(pid, Math.round(cores * periodMicroseconds)),
    async remove() {
      await writeFile(join(parent, "cgroup.procs"), `${process.pid}`);
      for (const name of names) await removeCgroup(name);
    },
  };
}
