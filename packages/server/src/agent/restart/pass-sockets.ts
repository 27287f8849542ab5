// Passes listening sockets to another process over a Unix connection, by way of socket-relay.ts. Both
// processes then hold the same sockets, so no connection is refused or reset when one closes them.

import { type ChildProcess, spawn } from "node:child_process";
import type { Server, Socket } from "node:net";
import { fileURLToPath } from "node:url";

const program = fileURLToPath(new URL("./socket-relay.js", import.meta.url));
/** A relay is killed after this long, with its sockets not passed. */
const relayMsMax = 20_000;

/** A socket that is open, but accepts connections only once a server listens on it. */
export interface SocketHandle {
  readonly fd: number;
  close(): void;
}

/** Node has no public way to the descriptor of a socket. */
export function handleOf(socket: Server | Socket): SocketHandle {
  return (socket as unknown as { readonly _handle: SocketHandle })._handle;
}

/** Returns whether the sockets were sent. Nothing else may read from the connection meanwhile. */
export function sendSockets(connection: number, sockets: readonly number[]): Promise<boolean> {
  return hasSucceeded(startRelay(["send", `${sockets.length}`], [connection, ...sockets]));
}

/** Returns no sockets if the connection ends first. Nothing else may read from it meanwhile. */
export async function receiveSockets(
  connection: number,
  signal: AbortSignal,
): Promise<readonly SocketHandle[]> {
  const handles: SocketHandle[] = [];
  const relay = startRelay(["receive"], [connection, "ipc"]);
  relay.on("message", (_total, handle) => handles.push(handle as unknown as SocketHandle));
  const stop = (): void => void relay.kill("SIGKILL");
  signal.addEventListener("abort", stop);
  await hasSucceeded(relay);
  signal.removeEventListener("abort", stop);
  return handles;
}

function startRelay(args: readonly string[], descriptors: readonly (number | "ipc")[]) {
  // Node would set the variable to the descriptor of `ipc`, so `env` sets it afterwards.
  const command = ["NODE_CHANNEL_FD=3", process.execPath, program, ...args];
  return spawn("/usr/bin/env", command, {
    stdio: ["ignore", "ignore", "inherit", ...descriptors],
    timeout: relayMsMax,
    killSignal: "SIGKILL",
  });
}

function hasSucceeded(relay: ChildProcess): Promise<boolean> {
  return new Promise((resolve) => {
    relay.on("error", () => resolve(false));
    relay.once("close", (code) => resolve(code === 0));
  });
}
