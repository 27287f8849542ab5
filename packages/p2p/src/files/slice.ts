// Cuts a range out of a stream of bytes.

import { IoError } from "@sampan/env";
import { redactUrl } from "./file-request.ts";
import type { FileRange } from "./file-source.ts";

/** Yields the range without waiting for the rest. Throws `interrupted` if the stream ends early. */
export async function* sliceStream(
  chunks: AsyncIterable<Uint8Array> | Iterable<Uint8Array>,
  { start, end }: FileRange,
  url: string | URL,
): AsyncGenerator<Uint8Array> {
  let at = 0;
  for await (const chunk of chunks) {
    const part = chunk.subarray(Math.max(start - at, 0), end === null ? undefined : end - at);
    at += chunk.length;
    if (part.length > 0) yield part;
    if (end !== null && at >= end) return;
  }
  const missing = (end ?? start) - at;
  if (missing > 0)
    throw new IoError("interrupted", `${redactUrl(url)} ended ${missing} bytes early`);
}
