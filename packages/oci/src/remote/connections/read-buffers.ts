// Makes each connection of an HTTP agent read into one reused buffer. By default Node allocates
// 64 KiB for every read, and the garbage collection costs more than the download. This is a hot
// path.

import type { Agent } from "node:http";
import type { Duplex } from "node:stream";

const readBuffers = new WeakSet<ArrayBufferLike>();

export function reuseReadBuffers(agent: Agent, bytes: number): void {
  const connector = agent as Agent & { createConnection(options: object): Duplex };
  const connect = connector.createConnection.bind(agent);
  connector.createConnection = (options: object): Duplex => {
    const buffer = Buffer.allocUnsafeSlow(bytes);
    readBuffers.add(buffer.buffer);
    // Node's HTTP parser consumes the event at once, and copies the body out of it.
    const callback = (length: number): void => void socket.emit("data", buffer.subarray(0, length));
    const socket: Duplex = connect({ ...options, onread: { buffer, callback } });
    return socket;
  };
}

/** Returns true if the next read would overwrite the chunk. */
export function isInReadBuffer(chunk: Uint8Array): boolean {
  return readBuffers.has(chunk.buffer);
}
