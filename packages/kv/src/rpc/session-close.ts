// Avoids a use after free in Node's HTTP/2 server (https://github.com/nodejs/node/issues/64113).
//
// `session.close()` only queues its GOAWAY frame. If a new stream arrives before that is sent, Node refuses
// it from inside nghttp2's parser. That sends the GOAWAY, which frees the stream that is being parsed.

import type { Http2Session } from "node:http2";
import type { Clock } from "@sampan/env";

const pollMs = 5;
const closing = new WeakSet<Http2Session>();

/**
 * Makes the session close only once its GOAWAY is sent, after which nghttp2 ignores new streams. The
 * method is replaced because Node calls it too, when the client sends GOAWAY.
 */
export function closeAfterGoaway(clock: Clock, session: Http2Session): void {
  const close = session.close.bind(session);
  const closeIfSent = (): void => {
    if (session.destroyed) return;
    if (session.state.outboundQueueSize === 0) close();
    else clock.timer(pollMs, closeIfSent);
  };
  session.close = (onClosed) => {
    if (session.destroyed || closing.has(session)) return;
    if (onClosed !== undefined) session.once("close", onClosed);
    closing.add(session);
    session.goaway();
    closeIfSent();
  };
}

/** A new stream of such a session must not be served: the GOAWAY tells the client to send it again. */
export function isClosing(session: Http2Session): boolean {
  return closing.has(session);
}
