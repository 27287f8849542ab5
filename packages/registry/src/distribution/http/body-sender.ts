// Writes a reply's body to the client, one part at a time, so a slow client slows the source. Hot path.

import type { ServerResponse } from "node:http";
import { IoError } from "@sampan/env";
import type { ChunkRelease } from "@sampan/env/chunk-release";
import type { BlobStream } from "../../blobs/blobs.ts";

/** What a stream takes from the budget: the part being sent, and the queues of its source. */
export const streamMemoryBytes = 256 * 1024;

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

/** Sends a stream, which the caller opens before writing the headers. */
export async function sendStream(
  response: ServerResponse,
  stream: BlobStream,
  chunks: ChunkRelease,
): Promise<void> {
  for await (const part of stream) {
    await sendPart(response, part);
    if (stream.hasOwnChunks === true) chunks.release(part);
  }
}

/**
 * Resolves when the OS has accepted the bytes, and rejects with IoError `aborted` if the client is gone.
 * Either way the buffer may be reused.
 */
export function sendPart(response: ServerResponse, bytes: Uint8Array): Promise<void> {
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
