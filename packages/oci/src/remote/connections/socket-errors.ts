// Keeps the error of an outbound connection from ending the process.
//
// Node removes its own listener while it moves a socket from a request to the pool, or into a tunnel.
// An error at that moment, such as an abort just as a response ends, would be an uncaught exception.

import type { EventEmitter } from "node:events";
import type { ClientRequest } from "node:http";

/** Errors still reach the code that awaits them, and a failed socket still closes. */
export function ignoreLateErrors(socket: EventEmitter): void {
  if (!socket.listeners("error").includes(ignore)) socket.on("error", ignore);
}

/** Covers the request and whichever socket it gets. */
export function guardRequest(request: ClientRequest): void {
  ignoreLateErrors(request);
  request.once("socket", ignoreLateErrors);
  // Without a listener, Node ends such a request with neither a response nor an error.
  request.once("upgrade", (_, socket) => {
    socket.destroy();
    request.emit("error", new Error("the server switched to another protocol"));
  });
}

function ignore(): void {}
