// Sends a reply's body to the client. A file goes through two pooled buffers: one is filled while
// the other is sent, and a slow client applies backpressure to the reads. On a busy server the other
// streams fill that gap, so each uses a single buffer if it can then have a larger one. Hot path.

import { type FileHandle, open } from "node:fs/promises";
import type { ServerResponse } from "node:http";
import { errorCode, errorMessage, IoError } from "@sampan/env";
import type { BlobBody } from "../../blobs/blobs.ts";
import type { BufferPool, PooledBuffer } from "../buffer-pool.ts";

/** The size of one write to a client. Larger writes are not faster. */
const sentBytesMax = 1024 * 1024;

export type FileBody = BlobBody & { readonly type: "file" };

/** Call it before writing the headers, so that a missing file can still produce a 500. */
export async function openBodyFile(body: FileBody): Promise<FileHandle> {
  try {
    return await open(body.path);
  } catch (error) {
    const code = errorCode(error) === "ENOENT" ? "corrupt" : "io";
    throw new IoError(code, `cannot open a blob file: ${errorMessage(error)}`, error);
  }
}

/** Sends the body after the headers were written. Throws `aborted` if the client disconnects. */
export async function sendFile(
  response: ServerResponse,
  what: { readonly file: FileHandle; readonly body: FileBody },
  pool: BufferPool,
): Promise<void> {
  const { file, body } = what;
  let sending: Promise<boolean> = Promise.resolve(true);
  pool.enter();
  try {
    for (let position = body.start; position < body.end; ) {
      const left = body.end - position;
      const wanted = Math.min(left, sentBytesMax);
      const isSingle = pool.isSingleLarger(wanted);
      if (isSingle) await sending;
      const buffer = isSingle ? pool.takeSingle(wanted) : pool.take(wanted);
      const count = await readInto(file, buffer, { position, left });
      const goesOn = (await sending) && count > 0;
      if (!goesOn) pool.give(buffer);
      if (count === 0)
        throw new IoError("corrupt", `${body.path} is truncated: ${left} bytes are missing`);
      if (!goesOn) throw clientGone();
      sending = sendBuffer(response, buffer.bytes.subarray(0, count));
      void sending.then(() => pool.give(buffer));
      position += count;
    }
    if (!(await sending)) throw clientGone();
  } finally {
    await sending;
    pool.leave();
    await file.close();
  }
}

/** Returns the bytes read; 0 means that the file is shorter than its record states. */
async function readInto(
  file: FileHandle,
  buffer: PooledBuffer,
  from: { readonly position: number; readonly left: number },
): Promise<number> {
  const count = Math.min(buffer.bytes.byteLength, from.left);
  const { bytesRead } = await file.read(buffer.bytes, 0, count, from.position);
  return bytesRead;
}

/** Sends a stream, which the caller opens before writing the headers, as with a file. */
export async function sendStream(
  response: ServerResponse,
  stream: AsyncIterable<Uint8Array>,
): Promise<void> {
  for await (const part of stream) {
    if (!(await sendBuffer(response, part))) throw clientGone();
  }
}

/**
 * Resolves to true when the OS has accepted the bytes, or false if the client is gone. Either way
 * the buffer may be reused. It never rejects, because an unhandled rejection would end the process.
 */
function sendBuffer(response: ServerResponse, bytes: Uint8Array): Promise<boolean> {
  return new Promise((resolve) => {
    const gone = (): void => resolve(false);
    if (response.closed || response.destroyed) return gone();
    response.once("close", gone);
    response.write(bytes, (error) => {
      response.removeListener("close", gone);
      resolve(error === undefined || error === null);
    });
  });
}

function clientGone(): IoError {
  return new IoError("aborted", "the client disconnected");
}
