import { equal } from "node:assert/strict";
import { test } from "node:test";
import { readMemoryLimit } from "./memory-limit.ts";

const root = "/sys/fs/cgroup";
const v1 = "5:cpu:/\n4:memory:/a/b\n0::/";
const none = "9223372036854771712";

const cases: [string, string, Record<string, string>, number | null][] = [
  ["no cgroup", "", {}, null],
  ["v2 without a limit", "0::/a", { [`${root}/a/memory.max`]: "max" }, null],
  ["v2 in a namespace", "0::/", { [`${root}/memory.max`]: "7" }, 7],
  [
    "a lower parent in v2",
    "0::/a/b/c",
    { [`${root}/a/memory.high`]: "7", [`${root}/a/b/c/memory.max`]: "9" },
    7,
  ],
  ["v1 without a limit", v1, { [`${root}/memory/a/b/memory.limit_in_bytes`]: none }, null],
  ["only a soft limit in v1", v1, { [`${root}/memory/a/b/memory.soft_limit_in_bytes`]: "7" }, null],
  ["a parent in v1", v1, { [`${root}/memory/a/memory.limit_in_bytes`]: "7" }, 7],
  [
    "a hidden parent in v1",
    v1,
    { [`${root}/memory/memory.stat`]: "rss 1\nhierarchical_memory_limit 7" },
    7,
  ],
  [
    "a subtree that is mounted elsewhere",
    v1,
    {
      "/proc/self/mountinfo": "40 36 0:36 /a /groups rw - cgroup cgroup rw,memory",
      "/groups/b/memory.limit_in_bytes": "7",
    },
    7,
  ],
];

for (const [name, cgroup, files, expected] of cases) {
  test(`the memory limit is read with ${name}`, () => {
    const read = (path: string) =>
      `${path === "/proc/self/cgroup" ? cgroup : (files[path] ?? "")}\n`;
    equal(readMemoryLimit(read), expected);
  });
}
