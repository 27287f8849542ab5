// One end of a data stream: a TLS connection that carries the bytes of pieces in one direction, on the
// addon's threads (ADR 0064). It has no frames, because the control link announces what comes next. A
// transfer that was announced must therefore be completed, or the stream must be closed.

import type { Socket } from "node:net";
import { assert, type Clock, errorMessage, IoError } from "@sampan/env";
import type { StreamNumber } from "../wire/stream-messages.ts";
import type { NativeStream, StreamAddon } from "./stream-addon.ts";

/** The time for the connection and its handshake. */
export const connectMs = 10_000;
/** A transfer that was cancelled gets this long to end, so that the stream can be used again. */
export const drainMs = 5_000;

export type Ending = "unneeded" | "never-opened" | "failed";

export interface DataStreamDeps {
  readonly addon: StreamAddon;
  readonly number: StreamNumber;
  readonly key: Uint8Array;
  /** Called once. */
  readonly onClosed: (reason: string, ending: Ending) => void;
}

export interface StreamTransfer {
  /** Also runs if the stream has closed. Its operations then throw IoError `stream`. */
  run(): Promise<void>;
  isCancelled(): boolean;
}

export class DataStream {
  readonly number: StreamNumber;
  readonly #clock: Clock;
  readonly #deps: DataStreamDeps;
  #state: "connecting" | "open" | "closed" = "connecting";
  #native: NativeStream | null = null;
  /** Settles after the handshake and all transfers so far. */
  #queue: Promise<unknown>;
  #startQueue = (): void => undefined;
  #current: StreamTransfer | null = null;
  /** When the stream was created, or last had a transfer that was not cancelled. */
  #activeMs: number;

  constructor(clock: Clock, deps: DataStreamDeps) {
    this.number = deps.number;
    this.#clock = clock;
    this.#deps = deps;
    this.#activeMs = clock.monotonic();
    this.#queue = new Promise<void>((resolve) => {
      this.#startQueue = resolve;
    });
  }

  get isOpen(): boolean {
    return this.#state === "open";
  }

  get idleMs(): number {
    return this.#clock.monotonic() - this.#activeMs;
  }

  /** Takes over the connection of a socket, which it destroys. For `greeting`, see `StreamAddon`. */
  async connect(
    socket: Socket & { _handle?: { fd: number } },
    greeting: Uint8Array,
  ): Promise<void> {
    const { addon, key } = this.#deps;
    try {
      try {
        if (this.#state !== "connecting" || this.#native !== null) return;
        this.#native = addon.openStream(socket._handle?.fd ?? -1, key);
      } finally {
        socket.destroy();
      }
      await addon.connect(this.#native, greeting);
      if (this.#state === "connecting") this.#state = "open";
      this.#startQueue();
    } catch (error) {
      this.close(errorMessage(error));
    }
  }

  /** Runs the transfer after the earlier ones. Rejects with its error, unless the stream caused that. */
  enqueue(transfer: StreamTransfer): Promise<void> {
    const run = async (): Promise<void> => {
      this.#current = transfer;
      this.#activeMs = this.#clock.monotonic();
      try {
        await transfer.run();
      } catch (error) {
        if (!(error instanceof IoError) || error.code !== "stream") throw error;
      } finally {
        this.#current = null;
      }
    };
    const done = this.#queue.then(run, run);
    this.#queue = done;
    return done;
  }

  send(content: Uint8Array): Promise<unknown> {
    return this.#call((addon, native) => addon.send(native, content));
  }

  sendFile(file: number, position: number, bytes: number): Promise<unknown> {
    return this.#call((addon, native) => addon.sendFile(native, file, position, bytes));
  }

  /** See `StreamAddon`. */
  receive(into: Uint8Array, hashes: Uint8Array, pieceBytes: number): Promise<number> {
    return this.#call((addon, native) => addon.receive(native, into, hashes, pieceBytes));
  }

  /** Applies the timeouts. The mesh cancels a transfer that takes too long, so that needs none here. */
  sweep(): void {
    if (this.#state === "connecting" && this.idleMs > connectMs) {
      this.close(`no connection within ${connectMs / 1000} s`);
    }
    if (this.#current === null) return;
    if (!this.#current.isCancelled()) this.#activeMs = this.#clock.monotonic();
    else if (this.idleMs > drainMs) this.close("a cancelled transfer has stalled");
  }

  /** Closes a stream that has not failed. */
  retire(): void {
    this.#end("it is no longer needed", "unneeded");
  }

  close(reason: string): void {
    this.#end(reason, this.isOpen ? "failed" : "never-opened");
  }

  #end(reason: string, ending: Ending): void {
    if (this.#state === "closed") return;
    this.#state = "closed";
    if (this.#native !== null) this.#deps.addon.closeStream(this.#native);
    this.#startQueue();
    this.#deps.onClosed(reason, ending);
  }

  async #call<Value>(
    call: (addon: StreamAddon, native: NativeStream) => Promise<Value>,
  ): Promise<Value> {
    if (this.#state === "closed") throw new IoError("stream", "the data stream is closed");
    assert(this.#native !== null, "transfers wait for the handshake");
    try {
      return await call(this.#deps.addon, this.#native);
    } catch (error) {
      this.close(errorMessage(error));
      throw new IoError("stream", errorMessage(error), error);
    }
  }
}
