// Counts the content that a node receives from origins, as it arrives.

import { ok, type Result } from "@sampan/env";
import type { Digest } from "@sampan/oci/model";
import type { FileSource } from "../files/file-source.ts";
import type { Refusal, Source } from "./source.ts";

type Read = Result<AsyncIterable<Uint8Array>, Refusal>;

/** Calls `add` for each chunk of a blob, or of its delta, that is read. */
export function countingBlobs(
  source: Source,
  add: (digest: Digest, bytes: number) => void,
): Source {
  const read: Source["read"] = async (wanted, range, signal) =>
    counted(await source.read(wanted, range, signal), (bytes) => add(wanted.digest, bytes));
  const readDelta: Source["readDelta"] = async (wanted, request, signal) => {
    const found = (await source.readDelta?.(wanted, request, signal)) ?? null;
    return found && { ...found, chunks: count(found.chunks, (bytes) => add(wanted.digest, bytes)) };
  };
  const own: Partial<Source> = { read, readDelta };
  return new Proxy(source, { get: (_, name: keyof Source) => own[name] ?? source[name] });
}

export function countingFiles(source: FileSource, add: (bytes: number) => void): FileSource {
  return {
    stat: (file, signal) => source.stat(file, signal),
    read: async (file, info, range, signal) =>
      counted(await source.read(file, info, range, signal), add),
  };
}

function counted(read: Read, add: (bytes: number) => void): Read {
  return read.ok ? ok(count(read.value, add)) : read;
}

async function* count(
  chunks: AsyncIterable<Uint8Array>,
  add: (bytes: number) => void,
): AsyncGenerator<Uint8Array> {
  for await (const chunk of chunks) {
    add(chunk.length);
    yield chunk;
  }
}
