// Writes a reply's body to the client, one part at a time, so a slow client slows the source. Hot path.

import type { ServerResponse } from "node:http";
import { IoError } from "@sampan/env";

/** Sends a stream, which the caller opens before writing the headers. */
export async function sendStream(
  response: ServerResponse,
  stream: AsyncIterable<Uint8Array>,
): Promise<void> {
  for await (const part of stream) await sendPart(response, part);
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
