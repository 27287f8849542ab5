// The body of an agent's long response (agent-protocol.ts): one JSON object on each line.
//
//   {}                  a heartbeat, so that the client can tell a slow download from a hung agent
//   {"data": N}         followed by N bytes of the file
//   {"info": …}         the description of a small file, before its bytes
//   {"stored": N}       the progress of a blob, which the client may not read until it is verified
//   {"cached": …}       how far the client may read the file in the agent's cache
//   {"counts": …}       where the bytes so far came from
//   {"failure": …}      an IoError, which ends the response

import type { BigIntStats } from "node:fs";
import { IoError } from "@sampan/env";
import { tryParseJsonObject } from "@sampan/env/parse";
import { type AgentError, errorFrom, jsonBytesMax } from "./agent-protocol.ts";
import type { FileInfo } from "./file-source.ts";

export const eventsType = "application/vnd.sampan.file-events";

/** `cache` counts what the node had when the read began, and `source` what bypassed the swarm. */
export type ByteCounts = Record<"cache" | "peer" | "supernode" | "source", number>;

export interface CachedFile {
  readonly path: string;
  /** See `inodeOf`. */
  readonly inode: string;
  /** The bytes from the start of the requested range up to here are stored and verified. */
  readonly end: number;
  /** The modification time in nanoseconds. Null while the agent is still writing the file. */
  readonly modified: string | null;
  /** The status time in nanoseconds, if the owner of a hard link could restore `modified`. */
  readonly changed?: string | undefined;
}

export interface AgentEvent {
  readonly data?: number;
  readonly info?: FileInfo;
  readonly stored?: number;
  readonly cached?: CachedFile;
  readonly counts?: ByteCounts;
  readonly failure?: AgentError;
}

/** Identifies a file across mount namespaces, in which one path can name different files. */
export function inodeOf({ dev, ino, birthtimeNs }: BigIntStats): string {
  return `${dev}:${ino}:${birthtimeNs}`;
}

/** Yields the file's bytes and the events between them. Throws a failure as an IoError. */
export async function* readEvents(
  body: AsyncIterable<Uint8Array> | Iterable<Uint8Array>,
): AsyncGenerator<AgentEvent | Uint8Array> {
  let line = Buffer.alloc(0);
  let dataBytes = 0;
  for await (let chunk of body) {
    while (chunk.length > 0) {
      const length = dataBytes > 0 ? dataBytes : chunk.indexOf(0x0a) + 1 || chunk.length;
      const part = chunk.subarray(0, length);
      chunk = chunk.subarray(part.length);
      if (dataBytes > 0) {
        dataBytes -= part.length;
        yield part;
        continue;
      }
      line = Buffer.concat([line, part]);
      if (line.at(-1) !== 0x0a && line.length <= jsonBytesMax) continue;
      const event: AgentEvent | null = tryParseJsonObject(line.toString());
      line = Buffer.alloc(0);
      dataBytes = event?.data ?? 0;
      if (event === null || !Number.isSafeInteger(dataBytes)) {
        throw new IoError("protocol", "the agent sent an invalid response");
      }
      if (event.failure) throw errorFrom(event.failure);
      if (dataBytes === 0) yield event;
    }
  }
}
