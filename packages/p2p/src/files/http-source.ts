// Files on an HTTP or HTTPS server. Every response is checked against the version that `stat` saw.
//
// The first request for a file asks for all of it, and `read` continues that response, because a
// URL may work only once. Later descriptions ask for one byte. HEAD is never used, because a
// presigned URL is valid only for GET.

import { type Clock, errorCode, IoError, ok, type Result } from "@sampan/env";
import { BoundedCache } from "@sampan/env/cache";
import type { Refusal } from "../source/source.ts";
import { contentKey, requestKey } from "./file-identity.ts";
import { changedError, isDenial, redactUrl } from "./file-request.ts";
import type { FileInfo, FileRange, FileRequest, FileSource } from "./file-source.ts";
import {
  covers,
  describe,
  hasChanged,
  isUnsettled,
  partOf,
  type SentPart,
  validatorOf,
} from "./http-headers.ts";
import { drop, type FileResponse, type GetFile } from "./http-requests.ts";
import { OpenResponse, peekBytesMax } from "./open-response.ts";
import { sliceStream } from "./slice.ts";

/** Limits on the first responses that wait for their reader. The oldest is closed first. */
export const keptMax = 8;
const keptMs = 3_000;
const knownMax = 10_000;
/**
 * Servers behind one address may give the same file different validators. A version is gone if
 * this many responses agree on another one, or if `attemptsMax` responses all lack it.
 */
const agreeingMin = 8;
const attemptsMax = 32;
/** How long a file whose validator proved useless is treated as having none. */
const unversionedMs = 600_000;
/** Servers that do not support Range may reject it with these. */
const rangeRejections: readonly number[] = [400, 403, 405, 406, 412, 500, 501];

/** Created once, because most responses are closed after their end, when nothing sees the reason. */
const closed = new DOMException("the response is closed", "AbortError");

const wholeFile = { start: 0, end: null } as const;
const firstByte = { start: 0, end: 1 } as const;
const noInfo: FileInfo = { bytes: null, version: null, ranges: false, headers: {} };

type Answer = Result<FileResponse & { readonly part: SentPart }, Refusal>;
type Headers = Readonly<Record<string, string>>;

interface Known {
  readonly info: FileInfo;
  /** Monotonic time until which the file's validator is ignored. */
  readonly unversionedUntil: number;
  /** True if a read could not get this version. */
  isUnreadable?: boolean;
}

export class HttpSource implements FileSource {
  readonly #clock: Clock;
  readonly #get: GetFile;
  readonly #hasOlderCache: boolean;
  readonly #known = new BoundedCache<string, Known>({ max: knownMax });
  /** First responses, oldest first, each with the key of its request and version. */
  readonly #kept = new Map<OpenResponse, string>();

  constructor(clock: Clock, get: GetFile, hasOlderCache: boolean) {
    this.#hasOlderCache = hasOlderCache;
    this.#clock = clock;
    this.#get = get;
  }

  async stat(file: FileRequest, signal: AbortSignal): Promise<Result<FileInfo, Refusal>> {
    const key = knownKey(file);
    const known = this.#known.get(key) ?? { info: noInfo, unversionedUntil: 0 };
    // A URL that works only once has a token in its query or its path.
    const mayBeCached = this.#hasOlderCache && !/\?|[\w-]{16}/.test(file.url);
    const found = await (known.info.version === null && !(known.info === noInfo && mayBeCached)
      ? this.#open(file, known, signal)
      : this.#revalidate(file, known, signal));
    if (!found.ok) return found;
    this.#known.set(key, found.value);
    return ok(found.value.info);
  }

  async read(
    file: FileRequest,
    info: FileInfo,
    asked: FileRange,
    signal: AbortSignal,
  ): ReturnType<FileSource["read"]> {
    const range = { start: asked.start, end: asked.end ?? info.bytes };
    const { start, end } = range;
    if (start === end) return ok(sliceStream([], { start: 0, end: 0 }, file.url));
    const key = keptKey(file, info);
    const kept = [...this.#kept.keys()].filter((each) => this.#kept.get(each) === key);
    const first = await kept.findLast(({ idleAt }) => idleAt === start)?.read(range, signal);
    if (first) return ok(first);

    const isPart = info.ranges && (start > 0 || end !== info.bytes);
    const condition = info.version === null ? {} : { "if-range": validatorOf(info.version) };
    const { got } = await findVersion(info, async (extra) => {
      if (!isPart) return await this.#plain(file, extra, signal);
      const part = await this.#ranged(file, range, { ...extra, ...condition }, signal);
      return part ?? (await this.#plain(file, extra, signal));
    });
    if (!got.ok) {
      // A sample must not skip the bytes that the download after it needs.
      const isSample = end !== null && end - start <= peekBytesMax;
      const open = kept.find(({ idleAt }) => !isSample || idleAt !== 0);
      const rest = isDenial(got.error) ? await open?.read(range, signal) : null;
      return rest ? ok(rest) : got;
    }
    for (const each of kept) if (each.idleAt !== 0) each.retire();
    const { part, response } = got.value;
    if (hasChanged(got.value, info)) {
      drop(response);
      const known = this.#known.get(knownKey(file));
      if (known !== undefined && keptKey(file, known.info) === key) known.isUnreadable = true;
      throw changedError(file.url);
    }
    // A body that ends with the range is read to its end, so that the connection can be reused.
    const isExact = end === part.end && response.header("content-length") !== null;
    const slice = {
      start: start - part.start,
      end: end === null || isExact ? null : end - part.start,
    };
    return ok(sliceStream(response.stream(), slice, file.url));
  }

  close(): void {
    for (const response of this.#kept.keys()) response.close();
  }

  /** Describes a file from a response that is kept for `read`. */
  async #open(
    file: FileRequest,
    { unversionedUntil }: Known,
    signal: AbortSignal,
  ): Promise<Result<Known, Refusal>> {
    signal.throwIfAborted();
    const request = new AbortController();
    const abort = (): void => request.abort(signal.reason);
    signal.addEventListener("abort", abort);
    const got = await this.#probe(file, wholeFile, {}, request.signal).finally(() => {
      signal.removeEventListener("abort", abort);
    });
    if (!got.ok) return got;
    const { redirected, response } = got.value;
    let info = describe(got.value);
    if (this.#clock.monotonic() < unversionedUntil) info = { ...info, version: null };
    if (info.bytes === 0) {
      drop(response);
      return ok({ info, unversionedUntil });
    }
    const kept: OpenResponse = new OpenResponse(this.#clock, {
      chunks: response.stream(),
      range: { start: 0, end: info.bytes },
      idleMs: keptMs,
      onClose: () => {
        this.#kept.delete(kept);
        request.abort(closed);
      },
    });
    [...this.#kept.keys()]
      .filter(({ idleAt }) => idleAt !== null)
      .at(-keptMax)
      ?.close();
    this.#kept.set(kept, "");
    // A redirect may lead to another mirror each time, and a server may answer `bytes=0-` with 200.
    const offersRanges = !info.ranges && response.header("accept-ranges") === "bytes";
    if (info.version !== null && (redirected || offersRanges)) {
      const second = await this.#ranged(file, firstByte, {}, signal);
      if (second?.ok) {
        drop(second.value.response);
        if (!hasChanged(second.value, info))
          info = { ...info, ranges: describe(second.value).ranges };
        else if (redirected) info = { ...info, version: null };
      }
    }
    if (this.#kept.has(kept)) this.#kept.set(kept, keptKey(file, info));
    return ok({ info, unversionedUntil });
  }

  /** Describes a file again. It keeps its version for as long as any server has that version. */
  async #revalidate(
    file: FileRequest,
    { info: known, isUnreadable }: Known,
    signal: AbortSignal,
  ): Promise<Result<Known, Refusal>> {
    let probes = 0;
    // A validator may depend on the range, so the deciding probe repeats the first request.
    const probe = (extra: Headers) =>
      this.#probe(file, ++probes === agreeingMin ? wholeFile : firstByte, extra, signal);
    const { got, others } = await findVersion(known, probe);
    if (!got.ok) return got;
    drop(got.value.response);
    const info = describe(got.value);
    if (info.version === known.version && info.bytes === known.bytes && !isUnreadable) {
      return ok({ info: { ...info, ranges: known.ranges }, unversionedUntil: 0 });
    }
    const isRandom = others >= agreeingMin && !isUnsettled(got.value);
    // The validator depends on the range, or a redirect has a signature in its path.
    const isFalseChange =
      info.bytes === known.bytes &&
      validatorOf(info.version ?? "") === validatorOf(known.version ?? "");
    if (!isRandom && !isFalseChange) return ok({ info, unversionedUntil: 0 });
    const unversionedUntil = this.#clock.monotonic() + unversionedMs;
    return ok({ info: { ...info, version: null }, unversionedUntil });
  }

  /** Requests a range from a server that may not support ranges at all. */
  async #probe(file: FileRequest, range: FileRange, extra: Headers, signal: AbortSignal) {
    const got = await this.#ranged(file, range, extra, signal).catch((error: unknown) => {
      if (error instanceof IoError && errorCode(error.cause) === "ECONNRESET") return null;
      throw error;
    });
    if (got !== null && (got.ok || !rangeRejections.includes(got.error.status))) return got;
    return await this.#plain(file, extra, signal);
  }

  /** Returns null if the response lacks the range. */
  #ranged(file: FileRequest, range: FileRange, extra: Headers, signal: AbortSignal) {
    const header = `bytes=${range.start}-${range.end === null ? "" : range.end - 1}`;
    return this.#send(file, range, { ...extra, range: header }, signal);
  }

  async #plain(file: FileRequest, extra: Headers, signal: AbortSignal): Promise<Answer> {
    const got = await this.#send(file, wholeFile, extra, signal);
    if (got !== null) return got;
    throw new IoError("protocol", `${redactUrl(file.url)} returned a range instead of the file`);
  }

  async #send(
    { url, headers }: FileRequest,
    range: FileRange,
    extra: Headers,
    signal: AbortSignal,
  ): Promise<Answer | null> {
    const got = await this.#get({ url: new URL(url), headers, extra, signal });
    if (!got.ok) return got;
    const part = partOf(got.value);
    if (covers(part, range)) return ok({ ...got.value, part });
    drop(got.value.response);
    return null;
  }
}

/**
 * Repeats a request until a server answers with the version in `info`. Returns the last response,
 * and the number of other versions seen.
 */
async function findVersion(
  info: FileInfo,
  send: (extra: Headers) => Promise<Answer>,
): Promise<{ readonly got: Answer; readonly others: number }> {
  const others = new Set<string | null>();
  let got = await send({});
  for (let count = 1; got.ok && info.version !== null && hasChanged(got.value, info); count++) {
    others.add(describe(got.value).version);
    const isAgreed = others.size === 1 && count === agreeingMin;
    if (isAgreed || others.size === agreeingMin || count === attemptsMax) break;
    drop(got.value.response);
    // A load balancer may choose a server only once for each connection.
    const next = await send({ connection: "close" });
    // A refusal must not hide the change.
    if (!next.ok) break;
    got = next;
  }
  return { got, others: others.size };
}

const knownKeys = new WeakMap<FileRequest, string>();

function knownKey(file: FileRequest): string {
  return knownKeys.getOrInsertComputed(file, () =>
    Buffer.from(contentKey(file, noInfo, "")).toString("base64"),
  );
}

function keptKey(file: FileRequest, { bytes, version }: FileInfo): string {
  return `${requestKey(file)} ${bytes} ${version}`;
}
