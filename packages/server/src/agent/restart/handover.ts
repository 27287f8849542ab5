// Passes a data directory and its ports from one agent to the next, which has started beside it.
// The two meet on a Unix socket in the data directory, which also works between containers:
//
//   old agent                                new agent
//   serves                                   connects, and stands by
//   SIGTERM: serves until it is idle
//   sends a byte                       ───►  shares the ports, and holds their connections
//   closes its ports                   ◄───  sends a byte
//   releases the data directory              opens it, and serves what it has held
//
// The kernel spreads connections over all sockets of a port, so the new agent binds no earlier. If
// the old agent crashes or does not take part, the new one only waits for the directory. If the old
// agent has another directory, the new one waits for the ports.

import { once } from "node:events";
import { rm, writeFile } from "node:fs/promises";
import { connect, createServer, type Socket } from "node:net";
import { join } from "node:path";
import { type Env, errorCode, errorMessage } from "@sampan/env";
import type { Closers } from "../../closers.ts";
import type { Address } from "../../config/config.ts";
import { lockInKernel } from "../../data-directory/kernel-lock.ts";

const socketName = "handover.sock";
/** The kernel's limit on the path of a Unix socket. Node would truncate a longer one. */
const socketPathBytesMax = 103;
/** How long the old agent waits for the new one to bind. */
const answerMs = 2_000;
const standbyPollMs = 500;
const takeOverPollMs = 25;
/** For this long after the old agent's call, the new one polls quickly. */
const takeOverMs = 10_000;
const portsPollMs = 100;
/** The time for the old agent to be told to stop. After that, the ports are another program's. */
const portsWaitMs = 60_000;

/** The files by which probes and other containers follow this process, which has no port yet. */
export interface StatusFiles {
  /** `ready`: the agent serves or stands by. `active`: its ports are open. */
  set(name: "ready" | "active", exists: boolean): Promise<void>;
}

export function createStatusFiles(directory: string): StatusFiles {
  return {
    async set(name, exists) {
      const path = join(directory, name);
      await (exists ? writeFile(path, "") : rm(path, { force: true }));
    },
  };
}

/** Returns false also if the directory is missing or cannot be locked, which opening it reports. */
export async function isHeld(directory: string): Promise<boolean> {
  const lock = await lockInKernel(directory).catch(() => null);
  if (lock?.type === "held") lock.release();
  return lock?.type === "busy";
}

/** Returns the first address on which another process listens, or null. */
export async function firstTaken(addresses: readonly Address[]): Promise<Address | null> {
  for (const address of addresses) {
    const { host, port } = address;
    const probe = createServer((socket) => socket.destroy());
    const bound = once(probe.listen({ port, ...(host === "" ? {} : { host }) }), "listening");
    const failure = await bound.then(() => null, errorCode);
    probe.close();
    if (failure === "EADDRINUSE") return address;
  }
  return null;
}

/** Resolves when the ports are free, or an agent would have left them. Throws if the signal aborts. */
export async function awaitPorts(
  { clock }: Env,
  { addresses, drainMs }: { readonly addresses: readonly Address[]; readonly drainMs: number },
  signal: AbortSignal,
): Promise<void> {
  const end = clock.monotonic() + portsWaitMs + drainMs;
  while (clock.monotonic() < end && (await firstTaken(addresses)) !== null) {
    await clock.sleep(portsPollMs, signal);
  }
}

/** Resolves when the directory is free. Throws if the signal aborts. */
export async function standBy(
  env: Env,
  {
    directory,
    sharePorts,
  }: { readonly directory: string; readonly sharePorts: () => Promise<void> },
  signal: AbortSignal,
): Promise<void> {
  const path = socketIn(directory);
  let hurryUntil = 0;
  while (await isHeld(directory)) {
    if (path !== null && (await awaitCall(path, sharePorts, signal))) {
      hurryUntil = env.clock.monotonic() + takeOverMs;
    }
    await env.clock.sleep(
      env.clock.monotonic() < hurryUntil ? takeOverPollMs : standbyPollMs,
      signal,
    );
  }
}

/** Returns when the old agent has closed the connection, or false if there was none. */
async function awaitCall(
  path: string,
  sharePorts: () => Promise<void>,
  signal: AbortSignal,
): Promise<boolean> {
  signal.throwIfAborted();
  const socket = connect(path);
  const leave = (): void => void socket.destroy();
  signal.addEventListener("abort", leave);
  let isConnected = false;
  let sharing: Promise<unknown> | null = null;
  socket.on("error", () => undefined);
  socket.once("connect", () => {
    isConnected = true;
  });
  socket.once("data", () => {
    sharing = sharePorts().then(() => socket.end("."));
  });
  await new Promise((resolve) => socket.once("close", resolve));
  signal.removeEventListener("abort", leave);
  await sharing;
  return isConnected;
}

export interface Successors {
  /** True if another agent stands by. */
  exist(): boolean;
  /** Resolves when they listen on the ports, or have had `answerMs` to do so. */
  call(): Promise<void>;
}

/** The caller holds the directory. If the socket cannot be opened, logs that and has no successors. */
export async function openSuccessors(
  env: Env,
  directory: string,
  closers: Closers,
): Promise<Successors> {
  const waiting = new Set<Socket>();
  const server = createServer((socket) => {
    waiting.add(socket);
    socket.on("error", () => undefined);
    socket.once("close", () => waiting.delete(socket));
    socket.resume();
  });
  const dismiss = (): void => {
    for (const socket of waiting) socket.destroy();
  };
  closers.add("handover socket", async () => {
    server.close();
    dismiss();
  });
  try {
    const path = socketIn(directory);
    if (path === null) throw new Error("the path of the data directory is too long for a socket");
    await rm(path, { force: true });
    await once(server.listen(path), "listening");
  } catch (error) {
    env.log.warn("cannot hand over the ports to the next agent", { reason: errorMessage(error) });
  }
  return {
    exist: () => waiting.size > 0,
    async call() {
      server.close();
      const timer = env.clock.timer(answerMs, dismiss);
      const answered = (socket: Socket) =>
        new Promise((resolve) => socket.once("close", resolve).write("."));
      await Promise.all([...waiting].map(answered));
      timer.cancel();
    },
  };
}

function socketIn(directory: string): string | null {
  const path = join(directory, socketName);
  return Buffer.byteLength(path) > socketPathBytesMax ? null : path;
}
