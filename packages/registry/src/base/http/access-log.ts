// The access log: one line for each request, written when its response has ended or its connection
// has closed. A line has no query string and no header, because either can hold a secret.

import type { IncomingMessage, ServerResponse } from "node:http";
import type { Socket } from "node:net";
import type { Env } from "@sampan/env";
import { sentFileEvent } from "@sampan/env/sendfile";
import { shownAddress } from "./client-address.ts";
import { clientAddressOf } from "./forwarding.ts";
import { pathOf } from "./target.ts";

/** Call it before the request is handled, and after its forwarding headers are sanitized. */
export type AccessLog = (request: IncomingMessage, response: ServerResponse) => void;

/** Receives the name of the account that a verified credential belongs to. */
export type NoteUser = (name: string) => void;

const noteUser = Symbol("noteUser");
type LoggedRequest = IncomingMessage & { [noteUser]?: NoteUser };

/** The status of a request whose client disconnected before the response, as in nginx. */
const statusGone = 499;
const pathCharsMax = 1024;

/** Returns undefined if the access log is off, at the cost of one property read. Hot path. */
export function noteUserOf(request: LoggedRequest): NoteUser | undefined {
  return request[noteUser];
}

export function createAccessLog(env: Env): AccessLog {
  const pendingBySocket = new WeakMap<Socket, Set<() => void>>();

  /** A response that is queued behind another (pipelining) gets no event when the socket closes. */
  function pendingOn(socket: Socket): Set<() => void> {
    const known = pendingBySocket.get(socket);
    if (known !== undefined) return known;
    const pending = new Set<() => void>();
    pendingBySocket.set(socket, pending);
    socket.once("close", () => {
      for (const write of pending) write();
    });
    return pending;
  }

  return (request: LoggedRequest, response) => {
    const startMs = env.clock.monotonic();
    // A closed socket no longer has an address.
    const client = shownAddress(clientAddressOf(request));
    // node:http rejects control characters in a path, and the log quotes each field.
    const path = pathOf(request);
    const bytes = countBodyBytes(request, response);
    let user = "anonymous";
    request[noteUser] = (name) => {
      user = name;
    };
    const pending = pendingOn(request.socket);
    const write = (): void => {
      if (!pending.delete(write)) return;
      env.log.info("access", {
        user,
        client,
        method: request.method,
        path: path.length > pathCharsMax ? `${path.slice(0, pathCharsMax)}…` : path,
        status: response.headersSent ? response.statusCode : statusGone,
        receivedBytes: bytes.received,
        sentBytes: request.method === "HEAD" ? 0 : bytes.sent,
        durationMs: Math.round((env.clock.monotonic() - startMs) * 10) / 10,
      });
    };
    pending.add(write);
    response.once("close", write);
  };
}

/** node:http counts bytes only by connection, so this wraps the methods that carry the bodies. */
function countBodyBytes(request: IncomingMessage, response: ServerResponse) {
  const bytes = { received: 0, sent: 0 };
  const counting = <Method extends (...args: never[]) => unknown>(
    method: Method,
    direction: keyof typeof bytes,
  ): Method =>
    new Proxy(method, {
      apply(target, stream, args) {
        const [chunk, encoding] = args;
        if (typeof chunk === "string" || chunk instanceof Uint8Array) {
          bytes[direction] += Buffer.byteLength(
            chunk,
            Buffer.isEncoding(encoding) ? encoding : "utf8",
          );
        }
        return Reflect.apply(target, stream, args);
      },
    });
  request.push = counting(request.push, "received");
  response.write = counting(response.write, "sent");
  response.end = counting(response.end, "sent");
  response.on(sentFileEvent, (count: number) => {
    bytes.sent += count;
  });
  return bytes;
}
