// Makes each connection of an HTTP agent read into one reused buffer. By default Node allocates
// 64 KiB for every read, and the garbage collection costs more than the download. TLS delivers
// one record at a time, so the records that arrive together are passed on together. This is a hot path.

import { errorMonitor } from "node:events";
import type { Agent } from "node:http";
import type { Duplex } from "node:stream";

const readBuffers = new WeakSet<ArrayBufferLike>();

/** The most that one TLS record holds. */
const recordBytes = 16 * 1024;

/** With `joinsReads`, the reads of one turn of the event loop become one `data` event. */
export function reuseReadBuffers(agent: Agent, bytes: number, joinsReads = false): void {
  const connector = agent as Agent & { createConnection(options: object): Duplex };
  const connect = connector.createConnection.bind(agent);
  connector.createConnection = (options: object): Duplex => {
    const memory = Buffer.allocUnsafeSlow(bytes);
    readBuffers.add(memory.buffer);
    /** The bytes that have been read and not passed on. */
    let [start, end] = [0, 0];
    const pass = (): void => {
      const chunk = memory.subarray(start, end);
      start = end;
      // Node's HTTP parser consumes the event at once, and copies the body out of it.
      if (chunk.length > 0) socket.emit("data", chunk);
    };
    const callback = (length: number): void => {
      const isFirst = start === end;
      end += length;
      if (!joinsReads || bytes - end < recordBytes) {
        pass();
        [start, end] = [0, 0];
      } else if (isFirst) setImmediate(pass);
    };
    const buffer = (): Buffer => memory.subarray(end);
    const socket: Duplex = connect({ ...options, onread: { buffer, callback } });
    // These listeners precede those of the HTTP client, which must see the last bytes first.
    for (const event of ["end", "close", errorMonitor]) socket.prependListener(event, pass);
    return socket;
  };
}

/** Returns true if the next read would overwrite the chunk. */
export function isInReadBuffer(chunk: Uint8Array): boolean {
  return readBuffers.has(chunk.buffer);
}
