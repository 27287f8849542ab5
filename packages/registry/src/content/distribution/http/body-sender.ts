// Writes a reply's body to the client, one part at a time, so a slow client slows the source. Hot path.

import type { ServerResponse } from "node:http";
import { type Clock, IoError } from "@sampan/env";
import type { MemoryBudget, MemoryGrant } from "@sampan/env/memory";
import { ClientPace } from "../client-pace.ts";

/** Every response has the memory for parts of this size. Large ones only save CPU time. */
export const smallPartBytes = 32 * 1024;
export const largePartBytes = 256 * 1024;

export interface Download {
  /** The owner of its memory. */
  readonly owner: string;
  /** Called when the response has its memory. */
  admitted(): void;
  /** Writes the headers. Until then, a failure can still set the status. */
  opened(): void;
}

/**
 * Waits until a pipelined response has its connection. While it is queued it must hold no memory: the
 * response before it may need that, and it gets no event if the connection closes.
 */
export function waitForConnection(response: ServerResponse): Promise<void> {
  return new Promise((resolve, reject) => {
    const gone = (): void => reject(new IoError("aborted", "the client disconnected"));
    if (response.req.destroyed) return gone();
    response.once("socket", () => resolve());
    response.req.once("close", gone);
  });
}

/** Writes the parts of one response, and sizes them by the client's pace and the memory to spare. */
export class PartWriter {
  readonly pace: ClientPace;
  readonly #budget: MemoryBudget;
  readonly #response: ServerResponse;
  /** It is held to the end, because node:tls keeps a buffer as large as its largest write. */
  #large: MemoryGrant | null = null;

  constructor(
    { clock, budget }: { readonly clock: Clock; readonly budget: MemoryBudget },
    response: ServerResponse,
    onVerdict?: () => void,
  ) {
    this.pace = new ClientPace(clock, onVerdict);
    this.#budget = budget;
    this.#response = response;
  }

  partBytes(): number {
    this.#large ??= this.#budget.tryTake(largePartBytes, this.pace.optionalShare);
    return this.#large === null ? smallPartBytes : largePartBytes;
  }

  /** See `sendPart`. */
  async write(part: Uint8Array): Promise<void> {
    this.pace.beginWait();
    await sendPart(this.#response, part);
    this.pace.endWait(part.length);
  }

  close(): void {
    this.pace.stop();
    this.#large?.release();
  }
}

/**
 * Resolves when the OS has accepted the bytes, and rejects with IoError `aborted` if the client is gone.
 * Either way the buffer may be reused.
 */
function sendPart(response: ServerResponse, bytes: Uint8Array): Promise<void> {
  return new Promise((resolve, reject) => {
    const gone = (): void => reject(new IoError("aborted", "the client disconnected"));
    if (response.closed || response.destroyed) return gone();
    response.on("close", gone);
    response.write(bytes, (error) => {
      response.removeListener("close", gone);
      if (error === undefined || error === null) resolve();
      else gone();
    });
  });
}
