// The program that carries listening sockets over a Unix connection; pass-sockets.ts starts it.
//
// Node passes descriptors only over a process's IPC channel, which is fixed when the process starts.
// So each connection that the sockets cross is the channel, descriptor 3, of one such process:
//
//   old agent ─► `send` ─ handover.sock ─► `receive` ─► `send` ─ its own channel ─► new agent
//
// None of them accepts a connection, because the sockets travel as handles without a server.

import type { SendHandle } from "node:child_process";
import { Socket } from "node:net";
import { handleOf, type SocketHandle, sendSockets } from "./pass-sockets.ts";

const [role, count] = process.argv.slice(2);
/** The descriptor after the channel: the first socket to send, or the new agent's channel. */
const given = 4;

if (role === "send") {
  process.once("disconnect", () => process.exit(1));
  for (let at = 0; at < Number(count); at += 1) {
    const socket = new Socket({ fd: given + at, readable: false });
    const handle = handleOf(socket) as unknown as SendHandle;
    const error = await new Promise((resolve) => process.send?.(count, handle, {}, resolve));
    if (error !== null) process.exit(1);
  }
  process.exit(0);
}

const received: number[] = [];
const isComplete = (total: unknown): boolean => received.length === Number(total);
const fail = (): never => process.exit(1);
process.once("disconnect", fail);
process.on("message", (total, handle) => {
  received.push((handle as unknown as SocketHandle).fd);
  if (!isComplete(total)) return;
  process.off("disconnect", fail);
  void sendSockets(given, received).then((isSent) => process.exit(Number(!isSent)));
});
