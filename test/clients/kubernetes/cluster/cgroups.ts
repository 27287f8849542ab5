// Gives each node its own cgroup in every v1 hierarchy. They are children of this process's cgroups,
// so limits that apply to the suite also apply to the nodes.

import { existsSync, readFileSync } from "node:fs";
import { mkdir, readdir, readFile, rmdir, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { waitFor } from "../wait.ts";

export interface Hierarchy {
  /** The mount options, such as `memory` or `none,name=systemd`. */
  readonly options: string;
  readonly mountPoint: string;
  /** The directory of this process's cgroup. */
  readonly current: string;
}

const removeTimeoutMs = 60_000;

/** Returns no hierarchies on a machine that has only cgroup v2. */
export function hierarchies(): Hierarchy[] {
  if (!existsSync("/proc/self/cgroup")) return [];
  const lines = readFileSync("/proc/self/cgroup", "utf8").matchAll(/^\d+:([^:]+):(.*)$/gm);
  return [...lines].map(([, controllers = "", path = ""]) => {
    const mountPoint = join("/sys/fs/cgroup", controllers.replace("name=", ""));
    const options = controllers.replace("name=", "none,name=");
    return { options, mountPoint, current: join(mountPoint, path) };
  });
}

/** Returns the directories of the new cgroup. */
export async function createCgroup(name: string): Promise<string[]> {
  const folders: string[] = [];
  for (const { current, options } of hierarchies()) {
    const folder = join(current, name);
    await mkdir(folder, { recursive: true });
    // A new cpuset accepts no process until it has CPUs and memory nodes.
    for (const file of options === "cpuset" ? ["cpuset.cpus", "cpuset.mems"] : []) {
      await writeFile(join(folder, file), await readFile(join(current, file)));
    }
    folders.push(folder);
  }
  return folders;
}

/** Removes the cgroup and its descendants. Killed processes may take a moment to leave them. */
export async function removeCgroup(name: string): Promise<void> {
  for (const { current } of hierarchies()) {
    const folder = join(current, name);
    const isRemoved = () => removeTree(folder).then(() => true);
    if (existsSync(folder)) await waitFor(`${folder} to be empty`, isRemoved, removeTimeoutMs);
  }
}

async function removeTree(folder: string): Promise<void> {
  for (const entry of await readdir(folder, { withFileTypes: true })) {
    if (entry.isDirectory()) await removeTree(join(folder, entry.name));
  }
  await rmdir(folder);
}
