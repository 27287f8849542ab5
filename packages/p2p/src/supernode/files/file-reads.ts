// Adapts the origin of a file to the back-to-source fetch of blobs.

import { err, errorCode, IoError, ok } from "@sampan/env";
import { type FileCaller, isFileCaller, oneTimeVersion } from "../../files/file-caller.ts";
import { changedError, isDenial, refusal } from "../../files/file-request.ts";
import type { FileSource } from "../../files/file-source.ts";
import { waitOf } from "../../files/waits.ts";
import type { Source } from "../../source/source.ts";

const notFile = refusal(400, "the request is not for a file");

/** `onChanged` is called if the origin no longer has the swarm's version of the file. */
export function createFileReads(files: FileSource, onChanged: () => void): Source {
  const rethrow = (error: unknown): never => {
    if (errorCode(error) === "changed") onChanged();
    throw error;
  };

  /** The offsets at which a read may end: at most one for each piece of the file. */
  const stops = new Set<number>();
  const hasStop = (after: number, upTo: number): boolean => {
    for (const stop of stops) if (after < stop && stop <= upTo) return true;
    return false;
  };

  // A file that is overwritten in place changes in the middle of a response, and nothing in the
  // response shows it. The last chunk is therefore held back until the version is checked again.
  // A read also ends where another one began, so the same applies there.
  async function* checked(
    chunks: AsyncIterable<Uint8Array>,
    start: number,
    { file, info }: FileCaller,
    signal: AbortSignal,
  ): AsyncGenerator<Uint8Array> {
    let at = start;
    try {
      for await (const chunk of chunks) {
        if (hasStop(at, at + chunk.length)) {
          // A refusal says nothing about the content: a signed URL may expire during the read.
          const now = await files.stat(file, signal);
          if (now.ok && (now.value.version !== info.version || now.value.bytes !== info.bytes)) {
            throw changedError(file.url);
          }
        }
        at += chunk.length;
        yield chunk;
      }
    } catch (error) {
      rethrow(error);
    }
  }

  const read: Source["read"] = async (caller, range, signal) => {
    // The fetch tries anonymous access last, but that might return other content.
    if (!isFileCaller(caller) || caller.credential === "") {
      return err(refusal(401, "the source no longer accepts any caller's credentials"));
    }
    const isOneTime = caller.info.version === oneTimeVersion;
    const info = isOneTime ? { ...caller.info, version: null } : caller.info;
    const read = await files.read(caller.file, info, range, signal).catch(rethrow);
    // A refusal would drop the caller, so a temporary one is thrown and the read is retried.
    if (!read.ok && !isDenial(read.error)) {
      throw waitOf(read.error) ?? new IoError("unreachable", read.error.message);
    }
    if (!read.ok || isOneTime) return read;
    stops.add(range.start).add(range.end);
    return ok(checked(read.value, range.start, caller, signal));
  };

  return {
    read,
    find: async (caller) => (isFileCaller(caller) ? ok(caller.info) : err(notFile)),
    manifest: async () => err(notFile),
  };
}
