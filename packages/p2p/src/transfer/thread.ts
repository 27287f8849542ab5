// The main thread's handle to a worker thread (worker.ts) and its data links.
//
// Crash safety: the main thread records a piece after the worker has written it. If the worker ends,
// its links close, and their unrecorded pieces are requested again.

import { Worker } from "node:worker_threads";
import { errorMessage, IoError, type Log } from "@sampan/env";
import { pieceRange } from "@sampan/oci/model";
import type { PieceRequest, Receiver } from "./receiver.ts";
import type { DataLinkTarget, ThreadCommand, ThreadEvent } from "./thread-messages.ts";

/** The worker allocates only small, short-lived objects on its heap. */
const resourceLimits = { maxYoungGenerationSizeMb: 3, maxOldGenerationSizeMb: 64 };

export interface DataLinkEvents {
  onConnected(): void;
  onViolation(reason: string): void;
  /** Called once, also if the dial fails. The owner must then cancel the expected pieces. */
  onClosed(reason: string): void;
}

export interface DataLink extends Receiver {
  close(reason: string): void;
}

export class TransferThread {
  readonly #worker = new Worker(new URL("./worker.js", import.meta.url), { resourceLimits });
  readonly #links = new Map<number, DataLinkEvents>();
  /** The pieces that the worker expects or holds. */
  readonly #pieces = new Map<number, PieceRequest>();
  readonly #writes = new Map<number, (error: IoError | null) => void>();
  #lastId = 0;
  #exitError: IoError | null = null;

  constructor(log: Log) {
    this.#worker.on("message", (event: ThreadEvent) => this.#onEvent(event));
    this.#worker.on("error", (error) => {
      log.warn("a transfer thread failed", { reason: errorMessage(error) });
    });
    this.#worker.on("exit", () => {
      this.#exitError = new IoError("thread", "the transfer thread has ended");
      for (const settle of this.#writes.values()) settle(this.#exitError);
      for (const link of this.#links.keys()) this.#close(link, this.#exitError.message);
    });
  }

  get links(): number {
    return this.#links.size;
  }

  /** True if the thread has ended, or has neither links nor pieces. */
  get isUnused(): boolean {
    return this.#exitError !== null || this.#links.size + this.#pieces.size === 0;
  }

  dial(target: DataLinkTarget, events: DataLinkEvents): DataLink {
    const link = ++this.#lastId;
    this.#links.set(link, events);
    this.#post({ type: "dial", link, target });
    return {
      expect: (request) => {
        const id = ++this.#lastId;
        const { channel, piece, bytes } = request;
        this.#pieces.set(id, request);
        this.#post({
          type: "expect",
          id,
          link,
          channel,
          piece,
          bytes,
          needsHash: request.needsHash(),
        });
      },
      cancel: (request) => {
        for (const [id, expected] of this.#pieces) if (expected === request) this.#release(id);
      },
      close: (reason) => this.#close(link, reason),
    };
  }

  async stop(): Promise<void> {
    await this.#worker.terminate();
  }

  #onEvent(event: ThreadEvent): void {
    switch (event.type) {
      case "connected": {
        const events = this.#links.get(event.link);
        if (events === undefined) this.#close(event.link, "the dial was cancelled");
        else events.onConnected();
        break;
      }
      case "violation":
        this.#links.get(event.link)?.onViolation(event.reason);
        break;
      case "closed":
        this.#close(event.link, event.reason);
        break;
      case "received":
        this.#onReceived(event);
        break;
      case "written":
        this.#writes.get(event.id)?.(
          event.error && new IoError(event.error.code, event.error.message),
        );
        break;
    }
  }

  #onReceived({ id, mark, ...summary }: Extract<ThreadEvent, { type: "received" }>): void {
    const request = this.#pieces.get(id);
    request?.received({
      ...summary,
      write: (held) => {
        const { start } = pieceRange(held.bytes, request.piece);
        return held.writeWith(request.piece, mark, (fd) => this.#write(id, fd, start));
      },
      release: () => this.#release(id),
    });
  }

  async #write(id: number, fd: number, position: number): Promise<void> {
    if (this.#exitError !== null) throw this.#exitError;
    this.#post({ type: "write", id, fd, position });
    const error = await new Promise<IoError | null>((settle) => this.#writes.set(id, settle));
    this.#writes.delete(id);
    if (error !== null) throw error;
  }

  #release(id: number): void {
    this.#pieces.delete(id);
    this.#post({ type: "release", id });
  }

  #close(link: number, reason: string): void {
    const events = this.#links.get(link);
    this.#links.delete(link);
    this.#post({ type: "close", link, reason });
    events?.onClosed(reason);
  }

  #post(command: ThreadCommand): void {
    this.#worker.postMessage(command);
  }
}
