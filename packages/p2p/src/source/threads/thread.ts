// The main thread's handle to a download thread (worker.ts).
//
// A chunk's memory is transferred between the threads, not shared. So it belongs to its reader, like any
// other chunk of a response, and no thread can change it after it has been hashed.

import { MessageChannel, type MessagePort, Worker } from "node:worker_threads";
import { assert, errorMessage, IoError } from "@sampan/env";
import type { HttpClientOptions, HttpRequest, HttpResponse } from "@sampan/oci/remote";
import {
  type AskedQuestion,
  answers,
  type Command,
  type Reply,
  type ThreadRequest,
  type ThreadSettings,
} from "./messages.ts";

const resourceLimits = { maxYoungGenerationSizeMb: 3, maxOldGenerationSizeMb: 64 };
/** An unwanted body up to this size is read, so that its connection can be reused. */
const discardedBytesMax = 64 * 1024;

export class DownloadThread {
  readonly #worker: Worker;
  readonly #calls = new Map<number, Call>();
  #lastId = 0;

  /** If the thread ends, its requests fail with IoError `interrupted`. */
  constructor({ mayReach, ...options }: HttpClientOptions, onExit: (reason: string) => void) {
    const workerData: ThreadSettings = { options, hasGuard: mayReach !== undefined };
    this.#worker = new Worker(new URL("./worker.js", import.meta.url), {
      resourceLimits,
      workerData,
    });
    this.#worker.on("message", (question: AskedQuestion) => {
      const isAllowed =
        question.type === "may-reach"
          ? mayReach?.(question.address, question.host)
          : this.#calls.get(question.id)?.request.mayWait?.(question.silentMs);
      Atomics.store(question.cell, 0, isAllowed === true ? answers.yes : answers.no);
      Atomics.notify(question.cell, 0);
    });
    let reason = "it was stopped";
    this.#worker.on("error", (error) => {
      reason = errorMessage(error);
    });
    this.#worker.on("exit", () => {
      onExit(reason);
      for (const call of this.#calls.values()) call.interrupt(`its thread has ended: ${reason}`);
    });
  }

  get requests(): number {
    return this.#calls.size;
  }

  /** Like `HttpClient.send`, for a GET. Calls `onEnd` once, when the request or its response ends. */
  async get(request: HttpRequest, onEnd: () => void): Promise<HttpResponse> {
    const { url, headers, repeatable, signal, abandoned } = request;
    const id = ++this.#lastId;
    const { port1, port2: port } = new MessageChannel();
    const abort = (): void => call.interrupt("the request was aborted");
    const call = new Call(request, port1, () => {
      signal?.removeEventListener("abort", abort);
      this.#calls.delete(id);
      onEnd();
    });
    this.#calls.set(id, call);
    signal?.addEventListener("abort", abort);
    abandoned?.addEventListener("abort", abort);
    const message: ThreadRequest = { id, url: url.href, headers, repeatable, port };
    this.#worker.postMessage(message, [port]);
    try {
      const head = await call.reply();
      assert(head.type === "head", "a response begins with its head");
      return responseOf(call, head.status, head.rawHeaders);
    } catch (error) {
      if (signal?.aborted !== true) throw error;
      // This is the error of node:http, which callers do not count as a failure of the source.
      const aborted = new Error("The operation was aborted", { cause: signal.reason });
      throw Object.assign(aborted, { name: "AbortError", code: "ABORT_ERR" });
    } finally {
      abandoned?.removeEventListener("abort", abort);
    }
  }

  stop(): void {
    void this.#worker.terminate();
  }
}

/** One request's port. */
class Call {
  readonly request: HttpRequest;
  readonly #port: MessagePort;
  readonly #onEnd: () => void;
  /** In the order of the commands. */
  readonly #waiting: { resolve(reply: Reply): void; reject(error: IoError): void }[] = [];
  #failure: IoError | null = null;

  constructor(request: HttpRequest, port: MessagePort, onEnd: () => void) {
    this.request = request;
    this.#port = port;
    this.#onEnd = onEnd;
    port.on("message", (reply: Reply) => {
      if (reply.type !== "failure") this.#waiting.shift()?.resolve(reply);
      else this.#end(new IoError(reply.code, reply.message, { code: reply.causeCode }));
    });
  }

  reply(): Promise<Reply> {
    if (this.#failure !== null) return Promise.reject(this.#failure);
    return new Promise((resolve, reject) => this.#waiting.push({ resolve, reject }));
  }

  /** Returns null at the end of the body. */
  async read(command: Command): Promise<Uint8Array | null> {
    this.#port.postMessage(command);
    const reply = await this.reply();
    return reply.type === "content" ? Buffer.from(reply.buffer) : null;
  }

  interrupt(reason: string): void {
    const { origin, pathname } = this.request.url;
    this.#end(new IoError("interrupted", `GET ${origin}${pathname} was interrupted: ${reason}`));
  }

  #end(failure: IoError): void {
    if (this.#failure !== null) return;
    this.#failure = failure;
    this.#port.close();
    this.#onEnd();
    for (const { reject } of this.#waiting.splice(0)) reject(failure);
  }
}

function responseOf(call: Call, status: number, rawHeaders: readonly string[]): HttpResponse {
  const close = (): void => call.interrupt("the response is closed");
  const bytes = async (limit: number): Promise<Uint8Array> =>
    (await call.read({ type: "all", limit }).finally(close)) ?? new Uint8Array(0);
  return {
    status,
    rawHeaders,
    header(name) {
      const values = rawHeaders.filter(
        (_, at) => at % 2 === 1 && rawHeaders[at - 1]?.toLowerCase() === name.toLowerCase(),
      );
      return values.length === 0 ? null : values.join(", ");
    },
    async *stream() {
      try {
        for (;;) {
          const chunk = await call.read({ type: "next" });
          if (chunk === null) return;
          yield chunk;
        }
      } finally {
        close();
      }
    },
    bytes,
    discard: () => void bytes(discardedBytesMax).catch(() => undefined),
  };
}
