// The hash worker thread, which runs node:crypto over memory shared with the main thread.
// hash-pool.ts starts it, and hash-messages.ts defines the messages. Hot path.

import { parentPort } from "node:worker_threads";
import type { HashAnswer, HashRequest } from "./hash-messages.ts";
import { HashState } from "./hash-state.ts";

if (parentPort === null) throw new TypeError("this file is the body of a worker thread");
const port = parentPort;

const streams = new Map<number, HashState>();

function answer(message: HashAnswer): void {
  port.postMessage(message);
}

port.on("message", (request: HashRequest) => {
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
