// Reads files through the swarm. If the swarm cannot supply a file, the rest comes straight from
// its origin. Those bytes go only to the caller and are never cached, so the cache holds only what
// a supernode has read.

import { type Env, IoError, ok } from "@sampan/env";
import { type FileCaller, readAnyRange } from "../files/file-caller.ts";
import { changedError, redactUrl } from "../files/file-request.ts";
import type { FileInfo, FileSource } from "../files/file-source.ts";
import { sliceStream } from "../files/slice.ts";
import type { Refusal } from "../source/source.ts";
import type { ReadRange } from "./download.ts";
import type { Downloads } from "./downloads.ts";
import type { FileAccess, FileGrant } from "./file-access.ts";
import { verifyCached } from "./range-reads.ts";

export interface SwarmFilesDeps {
  readonly access: FileAccess;
  readonly downloads: Pick<Downloads, "open" | "close">;
  /** Null disables back-to-source. */
  readonly origin: FileSource | null;
  readonly hasSupernode: () => boolean;
}

const chunkBytes = 256 * 1024;
/** If no data arrives for this long, the swarm has failed. A supernode's source may be slow. */
const stallMs = 5_000;
const supernodeStallMs = 20_000;

export function createSwarmFiles(env: Env, deps: SwarmFilesDeps): FileSource {
  const { access, downloads, hasSupernode, origin } = deps;

  /** Returns the origin if the refusal is a failure of the swarm, and not a denial of access. */
  const fallbackFor = ({ status }: Refusal): FileSource | null => (status >= 500 ? origin : null);

  async function* readStored(
    { caller, ticket }: FileGrant,
    range: ReadRange,
    signal: AbortSignal,
  ): AsyncGenerator<Uint8Array> {
    const { bytes, ranges } = caller.info;
    // If the origin supports no ranges, the supernode can read the file only in order.
    const part = ranges ? { range } : undefined;
    const download = await downloads.open(caller, { bytes, ticket, content: null }, part);
    try {
      const cached = { range, timeoutMs: supernodeStallMs };
      await verifyCached(env.clock, download.membership, cached, signal);
      for (let start = range.start; start < range.end; ) {
        signal.throwIfAborted();
        const into = Buffer.allocUnsafe(Math.min(chunkBytes, range.end - start));
        const given = { into, stallMs: hasSupernode() ? supernodeStallMs : stallMs };
        const chunk = await download.read({ start, end: range.end }, given, signal);
        start += chunk.length;
        yield chunk;
      }
    } finally {
      downloads.close(download);
    }
  }

  async function* readShared(
    grant: FileGrant,
    range: ReadRange,
    signal: AbortSignal,
  ): AsyncGenerator<Uint8Array> {
    const { file } = grant.caller;
    let { start } = range;
    let failure: IoError;
    try {
      for await (const chunk of readStored(grant, range, signal)) {
        start += chunk.length;
        yield chunk;
      }
      return;
    } catch (error) {
      if (signal.aborted || !(error instanceof IoError)) throw error;
      failure = error;
    }
    const now = await access.ask(file, "", signal);
    if (now.ok && now.value.caller.digest !== grant.caller.digest) throw changedError(file.url);
    const url = redactUrl(file.url);
    if (origin === null) {
      const message = `cannot download ${url} from the swarm: ${failure.message}`;
      throw new IoError(failure.code === "stalled" ? "stalled" : "interrupted", message, failure);
    }
    const fields = { url, position: start, code: failure.code, reason: failure.message };
    env.log.warn("P2P download failed; reading the rest of the file from its source", fields);
    const read = await readAnyRange(origin, grant.caller, { start, end: range.end }, signal);
    if (!read.ok) throw new IoError("interrupted", read.error.message);
    yield* read.value;
  }

  return {
    async stat(file, signal) {
      const found = await access.ask(file, "", signal);
      if (found.ok) return ok(found.value.caller.info);
      return (await fallbackFor(found.error)?.stat(file, signal)) ?? found;
    },
    async read(file, info, range, signal) {
      if (info.version === null || info.bytes === null) {
        if (origin !== null) return await origin.read(file, info, range, signal);
      }
      const found = await access.find(file, info.version ?? "", signal);
      if (!found.ok)
        return (await fallbackFor(found.error)?.read(file, info, range, signal)) ?? found;
      const { caller } = found.value;
      if (!isSameVersion(caller, info)) {
        // The supernode may reach another mirror than this node did, so the origin decides.
        if (origin === null) throw changedError(file.url);
        return await origin.read(file, info, range, signal);
      }
      const { bytes } = caller.info;
      const end = Math.min(range.end ?? bytes, bytes);
      if (range.start >= end) return ok(sliceStream([], { start: 0, end: 0 }, file.url));
      return ok(readShared(found.value, { start: range.start, end }, signal));
    },
  };
}

function isSameVersion({ info }: FileCaller, other: FileInfo): boolean {
  return info.version === other.version && info.bytes === other.bytes;
}
