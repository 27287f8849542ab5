// The hash worker thread, which runs node:crypto over memory shared with the main thread. It is
// JavaScript because Node 20 gives worker threads no loader, so the same file runs from source and
// when built. hash-pool.ts starts it, and hash-messages.ts defines the messages. Hot path.

import { parentPort } from "node:worker_threads";
import { HashState } from "./hash-state.mjs";

/** @typedef {import("./hash-messages.ts").HashRequest} HashRequest */
/** @typedef {import("./hash-messages.ts").HashAnswer} HashAnswer */

if (parentPort === null) throw new TypeError("this file is the body of a worker thread");
const port = parentPort;

/** @type {Map<number, HashState>} */
const streams = new Map();

/** @param {HashAnswer} message */
function answer(message) {
  port.postMessage(message);
}

port.on("message", (/** @type {HashRequest} */ request) => {
  const { stream } = request;
  if (request.type === "start") {
    streams.set(stream, new HashState(request.algorithm, request.pieceBytes));
    return;
  }
  const hash = streams.get(stream);
  if (hash === undefined) throw new TypeError(`no hash stream ${stream}`);
  if (request.type === "update") {
    hash.update(new Uint8Array(request.memory, 0, request.bytes));
    answer({ type: "updated", stream });
    return;
  }
  streams.delete(stream);
  if (request.type === "finish") answer({ type: "finished", stream, hex: hash.finish() });
});
