// A download thread. It sends GET requests with the ordinary HTTP client, and moves their bodies to the
// main thread (thread.ts) in large batches.

import { once } from "node:events";
import { type MessagePort, parentPort, workerData } from "node:worker_threads";
import { errorCode, errorMessage, IoError } from "@sampan/env";
import { createChunkRelease } from "@sampan/env/chunk-release";
import { createNodeClock } from "@sampan/env/clock";
import { createGarbageLimit } from "@sampan/env/garbage";
import { parseContentRange, pieceBytes } from "@sampan/oci/model";
import { createHttpClient, type HttpResponse, statedLength } from "@sampan/oci/remote";
import { Batcher, type BodyLayout } from "./batcher.ts";
import {
  type AskedQuestion,
  answers,
  type Command,
  type Question,
  type Reply,
  type ThreadRequest,
  type ThreadSettings,
} from "./messages.ts";

const { options, hasGuard }: ThreadSettings = workerData;
const clock = createNodeClock();
const { release } = createChunkRelease();
const limitGarbage = createGarbageLimit("full");
const mayReach = (address: string, host: string): boolean =>
  ask({ type: "may-reach", address, host });
const http = createHttpClient({ clock }, { ...options, ...(hasGuard && { mayReach }) });

parentPort?.on("message", (request: ThreadRequest) => {
  download(request).catch((error: unknown) => {
    const code = errorCode(error) ?? "interrupted";
    const causeCode = error instanceof IoError ? errorCode(error.cause) : null;
    reply(request.port, { type: "failure", code, message: errorMessage(error), causeCode });
  });
});

async function download({ id, url, port, ...request }: ThreadRequest): Promise<void> {
  const closed = new AbortController();
  port.once("close", () => closed.abort());
  const firstCommand = once(port, "message");
  const response = await http.send({
    ...request,
    method: "GET",
    url: new URL(url),
    signal: closed.signal,
    mayWait: (silentMs) => ask({ type: "may-wait", id, silentMs }),
  });
  reply(port, { type: "head", status: response.status, rawHeaders: response.rawHeaders ?? [] });
  const [command] = (await firstCommand) as [Command];
  if (command.type === "next") return await stream(response, port);
  reply(port, {
    type: "content",
    buffer: new Uint8Array(await response.bytes(command.limit)).buffer,
  });
}

async function stream(response: HttpResponse, port: MessagePort): Promise<void> {
  const batcher = new Batcher(clock, layoutOf(response), (buffer) => {
    reply(port, { type: "content", buffer });
    limitGarbage();
  });
  port.on("message", () => batcher.request());
  batcher.request();
  try {
    for await (const chunk of response.stream()) {
      await batcher.add(chunk);
      release(chunk);
    }
  } finally {
    // The reader also gets the bytes before a failure, so that it resumes after them.
    await batcher.finish();
  }
  reply(port, { type: "end" });
}

/** If the headers are wrong, the main thread only has to copy more. */
function layoutOf(response: HttpResponse): BodyLayout {
  const range = parseContentRange(response.header("content-range") ?? "");
  const { start, size } = range.ok ? range.value : { start: 0, size: statedLength(response) };
  return { start, pieceBytes: pieceBytes(size ?? 0) };
}

function reply(port: MessagePort, message: Reply): void {
  port.postMessage(message, message.type === "content" ? [message.buffer] : []);
}

/** Blocks, because the client's callbacks are synchronous. It calls them only to connect or at a timeout. */
function ask(question: Question): boolean {
  const cell = new Int32Array(new SharedArrayBuffer(Int32Array.BYTES_PER_ELEMENT));
  parentPort?.postMessage({ ...question, cell } satisfies AskedQuestion);
  Atomics.wait(cell, 0, answers.pending);
  return Atomics.load(cell, 0) === answers.yes;
}
