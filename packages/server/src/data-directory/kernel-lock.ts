// Locks a directory with flock(2). Unlike a process ID, this lock is seen from other containers,
// and the kernel releases it when the process ends.
//
// Node has no flock, and an agent must run without the native addon, so the `flock` program locks a
// descriptor that it inherits. The lock belongs to the open file, so it remains after that program
// exits, until this process closes the descriptor.

import { spawn } from "node:child_process";
import { once } from "node:events";
import { closeSync, openSync } from "node:fs";
import { text } from "node:stream/consumers";
import { errorCode, errorMessage } from "@sampan/env";

export type KernelLock =
  | { readonly type: "held"; release(): void }
  | { readonly type: "busy" }
  | { readonly type: "unavailable"; readonly reason: string };

/** `release` is idempotent. Throws if the directory cannot be opened. */
export async function lockInKernel(
  directory: string,
  {
    program = "flock",
    isShared = false,
  }: { readonly program?: string; readonly isShared?: boolean } = {},
): Promise<KernelLock> {
  const descriptor = openSync(directory, "r");
  let isOpen = true;
  const release = (): void => {
    if (isOpen) closeSync(descriptor);
    isOpen = false;
  };
  const failure = await runFlock(program, isShared ? "-sn" : "-xn", descriptor);
  if (failure === null) return { type: "held", release };
  release();
  return failure;
}

/** Returns null if the descriptor is now locked. */
async function runFlock(
  program: string,
  flags: string,
  descriptor: number,
): Promise<KernelLock | null> {
  try {
    const child = spawn(program, [flags, "3"], {
      stdio: ["ignore", "ignore", "pipe", descriptor],
      env: { PATH: ["/usr/bin", "/bin", process.env["PATH"]].filter(Boolean).join(":") },
    });
    const errors = child.stderr === null ? "" : text(child.stderr);
    const [[code], message] = await Promise.all([once(child, "close"), errors]);
    if (code === 0) return null;
    // util-linux and BusyBox both report a conflict as status 1 without a message.
    if (code === 1 && message === "") return { type: "busy" };
    return { type: "unavailable", reason: message.trim() || `${program} failed` };
  } catch (error) {
    const missing = `${program} is not installed; install util-linux`;
    const reason = errorCode(error) === "ENOENT" ? missing : errorMessage(error);
    return { type: "unavailable", reason };
  }
}
