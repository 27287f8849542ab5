// The bytes that the codec reads. It needs them at any offset, so they are in memory or in a file.

import { readSync } from "node:fs";
import { IoError } from "@sampan/env/errors";

/** The first `size` bytes of an open file. It stays readable if the file is deleted meanwhile. */
export interface FileContent {
  readonly fd: number;
  readonly size: number;
}

export type Content = Uint8Array | FileContent;

/** A larger blob travels whole. */
export const blobBytesMax = 32 * 2 ** 30;

export const sizeOf = (content: Content): number =>
  content instanceof Uint8Array ? content.length : content.size;

/** Fills `into`, or as much of it as the content has after `position`. Returns the number of bytes. */
export function readAt(content: Content, into: Uint8Array, position: number): number {
  const wanted = Math.max(0, Math.min(into.length, sizeOf(content) - position));
  if (content instanceof Uint8Array) {
    into.set(content.subarray(position, position + wanted));
    return wanted;
  }
  for (let done = 0; done < wanted;) {
    const bytes = readSync(content.fd, into, done, wanted - done, position + done);
    if (bytes === 0) throw corrupt("the file is shorter than its blob");
    done += bytes;
  }
  return wanted;
}

/** For a blob or a delta that does not have the expected format. */
export const corrupt = (message: string): IoError => new IoError("corrupt", message);
