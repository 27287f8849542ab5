// Sends parts of a file to an HTTP client without copying them (ADR 0059). Hot path.
//
// The caller alternates between an ordinary small `response.write` and `send`, which takes only what
// fits in the socket. So it is Node that sends the headers, orders pipelined responses, waits for a
// slow client and restarts the socket's timeout. Failures are not reported here either: the caller's
// next ordinary read or write meets the same failure.

import { close, closeSync } from "node:fs";
import type { ServerResponse } from "node:http";
import type { Socket } from "node:net";
import { constants } from "node:os";
import { type SendfileAddon, sendfileAddon } from "./sendfile-addon.ts";

export { CachedReader } from "./cached-reader.ts";
export { type SendfileAddon, sendfileAddon };

/** For a smaller body, one read and one write are cheaper. */
export const sendfileBytesMin = 256 * 1024;
/** The limit of one call, so that a fast client shares the thread pool and its timeout is restarted. */
export const sendfileBytesMax = 4 * 1024 * 1024;
/** The size of the ordinary write between two calls. */
export const pacingBytes = 16 * 1024;
/** A response emits this event with the number of bytes that have bypassed its `write`. */
export const sentFileEvent: unique symbol = Symbol("sentFile");

/**
 * A call may keep its thread for a moment while its client reads, which saves the main thread most of its
 * turns. Few calls do so at once, because all file access shares the process's pool.
 */
export const lingering = { ms: 100, bytesMax: 32 * 1024 * 1024, callsMax: 3 } as const;
let lingeringCalls = 0;

export class FileSender {
  readonly #addon: SendfileAddon;
  readonly #response: ServerResponse;
  #hasFailed = false;

  /** Returns null without the addon, or if the connection is not a plain socket. */
  static of(response: ServerResponse): FileSender | null {
    const addon = descriptorOf(response.req.socket) < 0 ? null : sendfileAddon();
    return addon === null ? null : new FileSender(addon, response);
  }

  private constructor(addon: SendfileAddon, response: ServerResponse) {
    this.#addon = addon;
    this.#response = response;
  }

  /** False if the rest of the body must be copied, as on a filesystem without `sendfile`. */
  get isUsable(): boolean {
    return !this.#hasFailed && !this.#response.chunkedEncoding;
  }

  /**
   * Sends the start of [start, end), and returns the number of bytes sent, which may be 0. Call it after a
   * write to the response has completed, and do not write until it resolves. `file` must stay open.
   */
  async send(file: number, start: number, end: number, mayLinger = false): Promise<number> {
    const { socket, writableLength } = this.#response;
    if (!this.isUsable || start >= end || socket === null || writableLength > 0) return 0;
    // Node may close its descriptor at any time, and the next client would get the same number.
    const target = this.#addon.duplicate(descriptorOf(socket));
    if (target < 0) return 0;
    // If the disk hangs, the duplicate would keep the client connected after Node's close.
    const disconnect = (): void => void this.#addon.shutDown(target);
    socket.once("close", disconnect);
    const lingers = mayLinger && lingeringCalls < lingering.callsMax;
    if (lingers) lingeringCalls += 1;
    try {
      const bytes = Math.min(end - start, lingers ? lingering.bytesMax : sendfileBytesMax);
      const result = await this.#addon.sendFile(
        target,
        file,
        start,
        bytes,
        lingers ? lingering.ms : 0,
      );
      if (result > 0) this.#response.emit(sentFileEvent, result);
      else if (result !== -constants.errno.EAGAIN) this.#hasFailed = true;
      return Math.max(result, 0);
    } finally {
      if (lingers) lingeringCalls -= 1;
      socket.removeListener("close", disconnect);
      closeSync(target);
    }
  }

  /** Like `send`, for a file that its owner may close meanwhile. The call may linger. */
  async sendBorrowed(file: number, start: number, end: number): Promise<number> {
    const own = this.#addon.duplicate(file);
    if (own < 0) return 0;
    // Closing a file can wait for the disk.
    return await this.send(own, start, end, true).finally(() => close(own, () => undefined));
  }
}

/** Returns a negative number for a socket that is encrypted, closed or only a stream. */
export function descriptorOf(socket: Socket & { _handle?: { fd?: number } | null }): number {
  return "encrypted" in socket || !socket.writable ? -1 : (socket._handle?.fd ?? -1);
}
