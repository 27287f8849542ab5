// Passes a data directory and its ports from one agent to the next, which has started beside it.
// The two meet on a Unix socket in the data directory, which also works between containers:
//
//   old agent                                new agent
//   serves                             ◄───  connects
//   sends its listening sockets        ───►  keeps them, accepts nothing, and stands by
//   SIGTERM: serves until it is idle
//   closes its ports                         new connections wait in the kernel's queue
//   releases the data directory              opens it, and serves
//
// The sockets themselves are passed, so a process that cannot reach the data directory cannot listen
// on their ports, as it could with SO_REUSEPORT. If the old agent does not take part, the new one only
// waits for the directory. If the old agent has another directory, the new one waits for the ports.

import { once } from "node:events";
import { rm, writeFile } from "node:fs/promises";
import { connect, createServer, type Socket } from "node:net";
import { join } from "node:path";
import { type Env, errorCode, errorMessage } from "@sampan/env";
import type { Closers } from "../../closers.ts";
import type { Address } from "../../config/config.ts";
import { lockInKernel } from "../../data-directory/kernel-lock.ts";
import { handleOf, receiveSockets, type SocketHandle, sendSockets } from "./pass-sockets.ts";

const socketName = "handover.sock";
/** The kernel's limit on the path of a Unix socket. Node would truncate a longer one. */
const socketPathBytesMax = 103;
const standbyPollMs = 500;
const takeOverPollMs = 25;
/** For this long after the old agent has closed its ports, the new one polls quickly. */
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

export interface Standby {
  readonly directory: string;
  /** Called once, when the old agent can stop without closing its ports, or does not take part. */
  readonly onReady: () => Promise<void>;
}

/** Resolves with the old agent's sockets when the directory is free. Throws if the signal aborts. */
export async function standBy(
  env: Env,
  { directory, onReady }: Standby,
  signal: AbortSignal,
): Promise<readonly SocketHandle[]> {
  let handles: readonly SocketHandle[] = [];
  const keep = (next: readonly SocketHandle[]): void => {
    for (const handle of handles) handle.close();
    handles = next;
  };
  let ready: Promise<void> | null = null;
  let hurryUntil = 0;
  try {
    while (await isHeld(directory)) {
      const socket = await connectTo(directory);
      try {
        if (socket !== null) {
          const received = await receiveSockets(handleOf(socket).fd, signal);
          signal.throwIfAborted();
          if (received.length > 0) keep(received);
          else env.log.warn("got no ports from the running agent; they close when it stops");
        }
        ready ??= onReady();
        await ready;
        if (socket !== null) {
          await untilClosed(socket, signal);
          hurryUntil = env.clock.monotonic() + takeOverMs;
        }
      } finally {
        socket?.destroy();
      }
      const isSoon = env.clock.monotonic() < hurryUntil;
      await env.clock.sleep(isSoon ? takeOverPollMs : standbyPollMs, signal);
    }
  } catch (error) {
    keep([]);
    throw error;
  }
  return handles;
}

/** Returns a connection from which nothing reads yet, or null if no agent listens. */
async function connectTo(directory: string): Promise<Socket | null> {
  const path = socketIn(directory);
  if (path === null) return null;
  const socket = connect(path).pause();
  socket.on("error", () => undefined);
  return await once(socket, "connect").then(
    () => socket,
    () => null,
  );
}

async function untilClosed(socket: Socket, signal: AbortSignal): Promise<void> {
  // An old agent that is killed resets the connection.
  await once(socket.resume(), "close", { signal }).catch(() => signal.throwIfAborted());
}

export interface Successors {
  /** True if another agent stands by. */
  exist(): boolean;
}

export interface Predecessor {
  /** The data directory, which the caller holds. */
  readonly directory: string;
  /** Returns the listening sockets to pass on. */
  readonly descriptors: () => readonly number[];
}

/** If the socket cannot be opened, logs that and has no successors. */
export async function openSuccessors(
  env: Env,
  { descriptors, directory }: Predecessor,
  closers: Closers,
): Promise<Successors> {
  const waiting = new Set<Socket>();
  const server = createServer({ pauseOnConnect: true }, (socket) => {
    waiting.add(socket);
    socket.on("error", () => undefined);
    socket.once("close", () => waiting.delete(socket));
    void sendSockets(handleOf(socket).fd, descriptors()).then((isSent) => {
      if (!isSent) env.log.warn("cannot pass the ports to the next agent");
      socket.resume();
    });
  });
  closers.add("handover socket", async () => {
    server.close();
    for (const socket of waiting) socket.destroy();
  });
  try {
    const path = socketIn(directory);
    if (path === null) throw new Error("the path of the data directory is too long for a socket");
    await rm(path, { force: true });
    // Every client gets the ports, so the socket must be private from its creation.
    const umask = process.umask(0o077);
    try {
      server.listen(path);
    } finally {
      process.umask(umask);
    }
    await once(server, "listening");
  } catch (error) {
    server.close();
    env.log.warn("cannot hand over the ports to the next agent", { reason: errorMessage(error) });
  }
  return { exist: () => waiting.size > 0 };
}

function socketIn(directory: string): string | null {
  const path = join(directory, socketName);
  return Buffer.byteLength(path) > socketPathBytesMax ? null : path;
}
