// Reads the memory limit of the process from its cgroup, v1 or v2. A limit binds all cgroups below it,
// and a systemd slice or an ECS task sets it on a parent, which Node does not read.

import { readFileSync } from "node:fs";
import { totalmem } from "node:os";
import { posix } from "node:path";

/** Returns an empty text if the file cannot be read. */
type ReadText = (path: string) => string;

const versions = [
  {
    membership: /^0::(.*)$/m,
    mountType: / - cgroup2 /,
    usualMount: "/sys/fs/cgroup",
    // Above `memory.high`, the kernel slows the process to a crawl.
    files: ["memory.max", "memory.high"],
  },
  {
    membership: /^\d+:(?:[^:\n]*,)?memory(?:,[^:\n]*)?:(.*)$/m,
    mountType: / - cgroup \S+ \S*\bmemory\b/,
    usualMount: "/sys/fs/cgroup/memory",
    // `memory.stat` also covers the parents that a container cannot see. The soft limit is only a
    // reservation (`docker run --memory-reservation`), which the process may exceed.
    files: ["memory.limit_in_bytes", "memory.stat"],
  },
] as const;

/** Returns the lowest limit of the cgroup and its parents, or null if none is below the machine's memory. */
export function readMemoryLimit(read: ReadText = readText): number | null {
  const limits = versions.flatMap((version) =>
    directoriesOf(version, read).flatMap((directory) =>
      version.files.map((file) => parseLimit(read(posix.join(directory, file)))),
    ),
  );
  const bytes = Math.min(...limits.filter((limit) => limit > 0));
  return bytes < totalmem() ? bytes : null;
}

function parseLimit(text: string): number {
  return Number(/^(?:hierarchical_memory_limit )?(\d+)$/m.exec(text)?.[1]);
}

/** Lists the directories of the process's cgroup and of its visible parents. */
function directoriesOf(version: (typeof versions)[number], read: ReadText): string[] {
  const path = version.membership.exec(read("/proc/self/cgroup"))?.[1];
  if (path === undefined) return [];
  // A container's mount may show only a subtree, whose root is the line's fourth field (proc(5)).
  const roots = new Map<string, string>([[version.usualMount, "/"]]);
  for (const line of read("/proc/self/mountinfo").split("\n")) {
    const [, , , root, mount] = line.split(" ");
    if (root && mount && version.mountType.test(line)) roots.set(mount, root);
  }
  return [...roots].flatMap(([mount, root]) => {
    const names = posix.relative(root, path).split("/");
    if (names.includes("..")) return mount === version.usualMount ? [mount] : [];
    return [mount, ...names.map((_, index) => posix.join(mount, ...names.slice(0, index + 1)))];
  });
}

function readText(path: string): string {
  try {
    return readFileSync(path, "utf8");
  } catch {
    return "";
  }
}
