// Kills every process of a server at once, as a crash of its machine does.

import { execFile } from "node:child_process";
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { promisify } from "node:util";

const pollMs = 5;

/** Each backend is in a session of its own, so a signal to the process group would miss it. */
export async function killServer(pid: number, dataDirectory: string): Promise<void> {
  // A stopped postmaster can neither start a child nor reap one, so the list stays true.
  process.kill(pid, "SIGSTOP");
  while (/^[RSD]$/.test(statusOf(pid)?.state ?? "")) await sleep(pollMs);
  const children = readdirSync("/proc")
    .map(Number)
    .filter((other) => other > 0 && statusOf(other)?.parent === pid);
  for (const each of [...children, pid]) process.kill(each, "SIGKILL");
  while ([...children, pid].some((each) => (statusOf(each)?.state ?? "Z") !== "Z")) {
    await sleep(pollMs);
  }
  // The System V segment outlives its processes. Line 7 of the file has its key and its id.
  const line = readFileSync(join(dataDirectory, "postmaster.pid"), "utf8").split("\n")[6];
  const segment = line?.trim().split(/\s+/)[1];
  if (segment === undefined) return;
  // A server that is starting elsewhere may have removed the unused segment already.
  await promisify(execFile)("ipcrm", ["-m", segment]).catch(() => {});
}

function statusOf(pid: number): { readonly state: string; readonly parent: number } | null {
  try {
    const stat = readFileSync(`/proc/${pid}/stat`, "utf8");
    const [state = "", parent] = stat.slice(stat.lastIndexOf(")") + 2).split(" ");
    return { state, parent: Number(parent) };
  } catch {
    return null;
  }
}
