// Tracks the requests in flight on each connection of an HTTP server. A client may send a request
// before the previous response is complete (pipelining, RFC 9112, section 9.3.2), so each
// connection has a queue that is served in order. Hot path.

import type { IncomingMessage, Server, ServerResponse } from "node:http";
import type { Socket } from "node:net";
import { Server as TlsServer } from "node:tls";
import type { Clock } from "@sampan/env";

export interface Exchange {
  readonly request: IncomingMessage;
  readonly response: ServerResponse;
}

/** What `destroyLongestIdle` needs. */
export interface IdleTracking {
  readonly clock: Pick<Clock, "monotonic">;
  /** Returns null for a connection that counts for no client. */
  readonly clientOf: (socket: Socket) => string | null;
}

/** A client that has just had a response is probably about to send its next request. */
const idleMsMin = 1_000;

interface Queue {
  /** True until the connection's first request. */
  isFresh: boolean;
  readonly exchanges: Exchange[];
  readonly client: string | null;
  /** The time and the socket's `bytesRead` at the end of the last exchange. */
  usedMs: number;
  bytesRead: number;
  /** True if the last response refused a write with 503. Its client waits before it retries. */
  wasRefused: boolean;
  readonly noteUse: () => void;
  readonly onResponseClose: (this: ServerResponse) => void;
}

export class Connections {
  readonly #queues = new Map<Socket, Queue>();
  /** Connections whose TLS handshake has not finished, by remote address and port. */
  readonly #handshaking = new Map<string, Socket>();
  readonly #tracking: IdleTracking | undefined;

  /** Construct it after the server's listeners are attached and before it listens. */
  constructor(server: Server, tracking?: IdleTracking) {
    this.#tracking = tracking;
    const isSecure = server instanceof TlsServer;
    server.on(isSecure ? "secureConnection" : "connection", (socket: Socket) => {
      if (isSecure) this.#handshaking.delete(otherEnd(socket));
      const queue: Queue = {
        isFresh: true,
        exchanges: [],
        client: tracking?.clientOf(socket) ?? null,
        usedMs: 0,
        bytesRead: 0,
        wasRefused: false,
        noteUse() {
          const last = queue.exchanges.at(-1);
          if (last !== undefined) queue.wasRefused = isRefusedWrite(last);
          queue.usedMs = tracking?.clock.monotonic() ?? 0;
          queue.bytesRead = socket.bytesRead;
        },
        onResponseClose() {
          queue.noteUse();
          // The body of a refused request may end after the response.
          if (!this.req.complete) this.req.on("end", queue.noteUse);
        },
      };
      this.#queues.set(socket, queue);
      socket.once("close", () => {
        this.#queues.delete(socket);
        for (const { response } of queue.exchanges) closeIfWaiting(response);
      });
    });
    if (isSecure) server.on("connection", (socket: Socket) => this.#shakeHands(socket));
    const enter = (request: IncomingMessage, response: ServerResponse): void => {
      const queue = this.#queues.get(request.socket);
      if (queue === undefined) return;
      dropOver(queue.exchanges);
      queue.isFresh = false;
      queue.exchanges.push({ request, response });
      if (tracking !== undefined) response.on("close", queue.onResponseClose);
    };
    server.prependListener("request", enter);
    // Node sends `100 Continue` itself unless this event has a listener, so do not add the first.
    if (server.listenerCount("checkContinue") > 0) server.prependListener("checkContinue", enter);
  }

  get size(): number {
    return this.#queues.size;
  }

  /** Returns true if a request is in flight, or a connection has yet to send its first. */
  isBusy(): boolean {
    for (const [socket, { isFresh }] of this.#queues) {
      if (isFresh || this.current(socket) !== null) return true;
    }
    return false;
  }

  /** Returns the exchange that the connection is currently reading or writing, or null. */
  current(socket: Socket): Exchange | null {
    return this.#inFlight(socket)[0] ?? null;
  }

  /**
   * Returns true if a raw response written to the socket would be read as the response to the
   * request being received: no earlier response is pending, and none of its own has been sent.
   */
  takesAnswer(socket: Socket): boolean {
    const inFlight = this.#inFlight(socket);
    return inFlight.every(({ request, response }) => !request.complete && !response.headersSent);
  }

  /**
   * Closes every connection that has no request in flight. With `sparesFresh`, connections that
   * have not sent a request yet stay open, because their first may be about to arrive.
   */
  destroyIdle(options: { readonly sparesFresh: boolean }): void {
    if (!options.sparesFresh) for (const socket of this.#handshaking.values()) socket.destroy();
    for (const [socket, { isFresh }] of this.#queues) {
      if (isFresh && options.sparesFresh) continue;
      if (this.current(socket) === null) socket.destroy();
    }
  }

  /**
   * Closes the keep-alive connection that has been idle for longest, among those of `client` unless that
   * is null. Returns false if every connection is busy, was in use a moment ago, is receiving a request
   * or has yet to send its first.
   */
  destroyLongestIdle(client: string | null): boolean {
    if (this.#tracking === undefined) return false;
    const latestMs = this.#tracking.clock.monotonic() - idleMsMin;
    let longest: Socket | null = null;
    let usedMs = Number.POSITIVE_INFINITY;
    for (const [socket, queue] of this.#queues) {
      if (queue.isFresh || queue.usedMs >= usedMs) continue;
      if (queue.usedMs > latestMs && !queue.wasRefused) continue;
      if (client !== null && queue.client !== client) continue;
      if (socket.destroyed || this.current(socket) !== null) continue;
      if (socket.bytesRead > queue.bytesRead) continue;
      longest = socket;
      usedMs = queue.usedMs;
    }
    longest?.destroy();
    return longest !== null;
  }

  #shakeHands(socket: Socket): void {
    const name = otherEnd(socket);
    this.#handshaking.set(name, socket);
    socket.once("close", () => {
      if (this.#handshaking.get(name) === socket) this.#handshaking.delete(name);
    });
  }

  #inFlight(socket: Socket): readonly Exchange[] {
    const queue = this.#queues.get(socket);
    if (queue === undefined) return [];
    dropOver(queue.exchanges);
    return queue.exchanges;
  }
}

function isRefusedWrite({ request, response }: Exchange): boolean {
  return response.statusCode === 503 && request.method !== "GET" && request.method !== "HEAD";
}

/** The key is the same for a TCP socket and the TLS socket on top of it. */
function otherEnd({ remoteAddress, remotePort }: Socket): string {
  return `${remoteAddress} ${remotePort}`;
}

/**
 * When a connection closes, Node closes only the response that it was writing. The handlers of those
 * that wait behind it would never learn of it, and would hold their files and buffers forever.
 */
function closeIfWaiting(response: ServerResponse): void {
  if (response.socket !== null || response.destroyed) return;
  response.destroy();
  response.emit("close");
}

/** Exchanges finish in the order in which they started. */
function dropOver(exchanges: Exchange[]): void {
  while (exchanges[0] !== undefined && isOver(exchanges[0])) exchanges.shift();
}

/** True if the response was handed to the OS and no unread request bytes could trigger a reset. */
function isOver({ request, response }: Exchange): boolean {
  return response.closed && (request.complete || request.destroyed);
}
