// Writes large chunks to an HTTP client on the thread pool (ADR 0059). Unlike `sendfile`, it gives the
// socket a copy, so the bytes cannot change after they were verified. Hot path.

import { closeSync, write } from "node:fs";
import type { ServerResponse } from "node:http";
import type { Socket } from "node:net";
import type { Writable } from "node:stream";
import { unlessAborted } from "../async/index.ts";
import {
  descriptorOf,
  pacingBytes,
  sendfileAddon,
  sendfileBytesMin,
  sentFileEvent,
} from "./sendfile.ts";

/**
 * Resolves once the chunk may be overwritten. Nothing else may write to the response until then, and it must
 * not have `strictContentLength`. `signal` must abort when the client disconnects.
 */
export async function writeChunk(
  response: ServerResponse,
  chunk: Uint8Array,
  signal: AbortSignal,
): Promise<void> {
  const send = (target: Writable, data: Uint8Array | string): Promise<void> => {
    const written = new Promise<void>((resolve) => {
      // A failed write closes the connection, and the signal reports that.
      target.write(data, (error) => error || resolve());
    });
    return unlessAborted(written, signal);
  };
  const { socket } = response.req;
  if (chunk.length <= sendfileBytesMin || descriptorOf(socket) < 0 || sendfileAddon() === null) {
    return await send(response, chunk);
  }
  // Once this write completes, the headers and any earlier pipelined responses have been sent.
  await send(response, chunk.subarray(0, pacingBytes));
  const rest = chunk.subarray(pacingBytes);
  if (response.chunkedEncoding) await send(socket, `${rest.length.toString(16)}\r\n`);
  for (let at = 0; at < rest.length; at += pacingBytes) {
    at += await writeOnPool(socket, rest.subarray(at));
    // An ordinary write waits for a slow client, and meets any failure of the connection.
    if (at < rest.length) await send(socket, rest.subarray(at, at + pacingBytes));
  }
  if (response.chunkedEncoding) await send(socket, "\r\n");
  response.emit(sentFileEvent, rest.length);
}

/** Returns the number of bytes that fit in the socket, which is 0 after a failure. */
async function writeOnPool(socket: Socket, bytes: Uint8Array): Promise<number> {
  // The duplicate cannot reach a later client that gets the number of Node's descriptor.
  const target = sendfileAddon()?.duplicate(descriptorOf(socket)) ?? -1;
  if (target < 0) return 0;
  // If the pool is stuck, the duplicate would keep the client connected after Node's close.
  const disconnect = (): void => void sendfileAddon()?.shutDown(target);
  socket.once("close", disconnect);
  return await new Promise<number>((resolve) => {
    write(target, bytes, (error, written) => resolve(error === null ? written : 0));
  }).finally(() => {
    socket.off("close", disconnect);
    closeSync(target);
  });
}
