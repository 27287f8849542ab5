// Reads the CPU time of child processes, for which Node has no API.

import { readFileSync } from "node:fs";

const ticksPerSecond = 100;

/**
 * Returns the CPU time of the children that have ended, including the descendants that they waited
 * for. Returns 0 on systems other than Linux.
 *
 * @returns {number}
 */
export function childCpuSeconds() {
  if (process.platform !== "linux") return 0;
  const stat = readFileSync("/proc/self/stat", "utf8");
  // proc(5): cutime and cstime are fields 16 and 17. Field 2 is a name in parentheses.
  const fields = stat.slice(stat.lastIndexOf(")") + 2).split(" ");
  return (Number(fields[13]) + Number(fields[14])) / ticksPerSecond;
}
