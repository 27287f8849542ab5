// Reads files through the swarm. If the swarm cannot supply a file, the rest comes straight from
// its origin. Those bytes go only to the caller and are never cached, so the cache holds only what
// a supernode has read. A wait that the origin announces goes to the caller instead.

import { type Env, errorCode, IoError, ok, type Result } from "@sampan/env";
import { type FileCaller, oneTimeVersion } from "../../files/file-caller.ts";
import { changedError, isDenial, redactUrl } from "../../files/file-request.ts";
import type {
  DescribedFile,
  DescribingSource,
  FileInfo,
  FileRange,
  FileRequest,
  FileSource,
} from "../../files/file-source.ts";
import { sliceStream } from "../../files/slice.ts";
import { waitOf } from "../../files/waits.ts";
import type { Refusal } from "../../source/source.ts";
import type { ReadRange } from "../downloads/download.ts";
import type { Segments } from "../downloads/segments.ts";
import type { CachedCopies } from "./cached-copies.ts";
import type { FileAccess, FileGrant } from "./file-access.ts";
import {
  type ByteCounts,
  type HeldFile,
  heldFileOf,
  openPart,
  type PartDeps,
} from "./file-part.ts";
import { watchSlowOrigins } from "./slow-origins.ts";

export type { ByteCounts };

export interface SwarmFiles extends DescribingSource {
  /** Adds to `counts` by the time that the stream ends. */
  read(
    file: FileRequest,
    info: FileInfo,
    range: FileRange,
    signal: AbortSignal,
    counts?: ByteCounts,
  ): ReturnType<FileSource["read"]>;
  /** Opens the whole file in the cache. Returns null if only `read` can supply or refuse it. */
  hold(file: FileRequest, info: FileInfo, signal: AbortSignal): Promise<HeldFile | null>;
}

export interface SwarmFilesDeps extends PartDeps {
  readonly access: FileAccess;
  readonly segments: Pick<Segments, "parts">;
  readonly copies: CachedCopies;
  /** Null disables back-to-source. */
  readonly origin: FileSource | null;
}

type SharedRange = ReadRange & FileRange;

const lateAnswerMs = 1_000;
const copyChunkBytes = 1024 * 1024;
/** A few long reads at a time get a large buffer, which saves CPU time. The others read small chunks. */
const large = { chunkBytes: 2 * 1024 * 1024, rangeBytesMin: 4 * 1024 * 1024, readersMax: 8 };

export function createSwarmFiles(env: Env, deps: SwarmFilesDeps): SwarmFiles {
  const { copies, segments } = deps;
  const { access, origin } =
    deps.origin === null ? deps : watchSlowOrigins(env.clock, deps.access, deps.origin);

  let largeReaders = 0;

  /** Returns the origin if the refusal is a failure of the swarm, and not a denial or a wait. */
  const fallbackFor = (refusal: Refusal): FileSource | null =>
    refusal.status >= 500 && waitOf(refusal) === null ? origin : null;

  /** Returns null if the file does not fit in this cache or the supernode's. */
  const openWhole = async ({ caller, ticket }: FileGrant, range: ReadRange) => {
    if (ticket === null) return null;
    const request = { wanted: caller, bytes: caller.info.bytes, ticket, range };
    return await openPart(env, deps, request).catch((error: unknown) => {
      if (errorCode(error) === "disk-full") return null;
      throw error;
    });
  };

  async function* readStored(
    grant: FileGrant,
    range: SharedRange,
    counts: ByteCounts,
    signal: AbortSignal,
  ): AsyncGenerator<Uint8Array> {
    const { caller } = grant;
    const whole = await openWhole(grant, range);
    const read = { bytes: caller.info.bytes, range };
    const isLarge = range.mayReuseChunks === true && range.end - range.start >= large.rangeBytesMin;
    for await (const part of whole === null ? segments.parts(caller, read, signal) : [whole]) {
      const hasBuffer = isLarge && largeReaders < large.readersMax;
      if (hasBuffer) largeReaders++;
      try {
        yield* part.chunks(signal, hasBuffer ? Buffer.allocUnsafe(large.chunkBytes) : undefined);
      } finally {
        if (hasBuffer) largeReaders--;
        const added = part.counts();
        for (const from of ["cache", "peer", "supernode"] as const) counts[from] += added[from];
        whole?.close();
      }
    }
  }

  async function* readShared(
    grant: FileGrant,
    range: SharedRange,
    counts: ByteCounts,
    signal: AbortSignal,
  ): AsyncGenerator<Uint8Array> {
    const { file } = grant.caller;
    let { start } = range;
    let failure: IoError;
    for (let isFirst = true; ; isFirst = false) {
      try {
        for await (const chunk of readStored(grant, { ...range, start }, counts, signal)) {
          start += chunk.length;
          yield chunk;
        }
        return;
      } catch (error) {
        if (signal.aborted || !(error instanceof IoError)) throw error;
        failure = error;
      }
      const askedAt = env.clock.monotonic();
      const now = await access.ask(file, "", signal);
      if (now.ok && now.value.caller.digest !== grant.caller.digest) throw changedError(file.url);
      throwIfWait(now);
      // A supernode answers late if it sleeps through the end of a wait, and then its read resumes.
      const mayResume = now.ok && env.clock.monotonic() - askedAt >= lateAnswerMs;
      if (!(isFirst && mayResume && failure.code === "stalled")) break;
    }
    const url = redactUrl(file.url);
    if (origin === null) {
      const message = `cannot download ${url} from the swarm: ${failure.message}`;
      throw new IoError(failure.code === "stalled" ? "stalled" : "interrupted", message, failure);
    }
    const fields = { url, position: start, code: failure.code, reason: failure.message };
    env.log.warn("P2P download failed; reading the rest of the file from its source", fields);
    const read = await origin.read(file, grant.caller.info, { start, end: range.end }, signal);
    throwIfWait(read);
    if (!read.ok) throw new IoError("interrupted", read.error.message);
    yield* countSource(read.value, counts);
  }

  /** Describes a file from the supernode's answer, or else from the origin. */
  const infoOf = async (
    file: FileRequest,
    found: Result<FileGrant, Refusal>,
    signal: AbortSignal,
  ): Promise<Result<FileInfo, Refusal>> => {
    if (found.ok) return ok(found.value.caller.info);
    const direct = (await fallbackFor(found.error)?.stat(file, signal)) ?? found;
    if (direct.ok || found.error.status !== 501 || !isDenial(direct.error)) return direct;
    // The origin has accepted the supernode's request and denied this one.
    const again = await access.ask(file, oneTimeVersion, signal);
    return again.ok ? ok(again.value.caller.info) : direct;
  };

  const openCopy = async (file: FileRequest, info: FileInfo, signal: AbortSignal) =>
    origin && (await copies.open(file, { info, origin }, signal));

  return {
    stat: async (file, signal) => infoOf(file, await access.ask(file, "", signal), signal),
    async describe(file, signal): Promise<Result<DescribedFile, Refusal>> {
      const found = await access.fetch(file, signal);
      const info = await infoOf(file, found, signal);
      if (!info.ok) return info;
      const bytes = found.ok ? found.value.content : undefined;
      if (bytes !== undefined)
        return ok({ info: info.value, content: { bytes, from: "supernode" } });
      if (found.ok) copies.expect(file, found.value.caller);
      return ok({ info: info.value });
    },
    async hold(file, info, signal) {
      if (info.version === null || !info.bytes) return null;
      const copy = await openCopy(file, info, signal);
      if (copy !== null) return copy;
      const found = await access.find(file, info.version, signal);
      throwIfWait(found);
      if (!found.ok || !isSameVersion(found.value.caller, info)) return null;
      const all = { start: 0, end: info.bytes };
      const whole = await openWhole(found.value, all).catch((error: unknown) => {
        if (error instanceof IoError) return null;
        throw error;
      });
      return whole && heldFileOf(whole, found.value.caller);
    },
    // biome-ignore lint/complexity/useMaxParams: it extends the signature of FileSource.read.
    async read(file, info, range, signal, counts = { cache: 0, peer: 0, supernode: 0, source: 0 }) {
      const readFrom = async (source: FileSource) => {
        const read = await source.read(file, info, range, signal);
        return read.ok ? ok(countSource(read.value, counts)) : read;
      };
      if (info.version === null || info.bytes === null) {
        if (origin !== null) return await readFrom(origin);
      }
      const copy = await openCopy(file, info, signal);
      if (copy !== null) return ok(readCopy(copy, range, counts));
      const found = await access.find(file, info.version ?? "", signal);
      if (!found.ok) {
        const fallback = fallbackFor(found.error);
        return fallback === null ? found : await readFrom(fallback);
      }
      const { caller } = found.value;
      if (!isSameVersion(caller, info)) {
        // The supernode may reach another mirror than this node did, so the origin decides.
        if (origin === null) throw changedError(file.url);
        return await readFrom(origin);
      }
      const { bytes } = caller.info;
      const end = Math.min(range.end ?? bytes, bytes);
      if (range.start >= end) return ok(sliceStream([], { start: 0, end: 0 }, file.url));
      return ok(readShared(found.value, { ...range, end }, counts, signal));
    },
  };
}

function throwIfWait(answer: Result<unknown, Refusal>): void {
  const wait = answer.ok ? null : waitOf(answer.error);
  if (wait !== null) throw wait;
}

/** Closes the copy at the end. */
async function* readCopy({ close, held }: HeldFile, range: FileRange, counts: ByteCounts) {
  const end = Math.min(range.end ?? held.bytes, held.bytes);
  try {
    for (let at = range.start; at < end; at += copyChunkBytes) {
      const chunk = await held
        .read(at, Math.min(at + copyChunkBytes, end))
        .catch((error: unknown) => {
          // The client repeats an interrupted read, and a damaged copy is not found again.
          throw new IoError("interrupted", "cannot read the cached copy of the file", error);
        });
      counts.cache += chunk.length;
      yield chunk;
    }
  } finally {
    close();
  }
}

export async function* countSource(chunks: AsyncIterable<Uint8Array>, counts: ByteCounts) {
  for await (const chunk of chunks) {
    counts.source += chunk.length;
    yield chunk;
  }
}

function isSameVersion({ info }: FileCaller, other: FileInfo): boolean {
  return info.version === other.version && info.bytes === other.bytes;
}
