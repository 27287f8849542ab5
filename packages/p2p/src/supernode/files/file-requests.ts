// Authorizes reads of files at their origin, identifies each file, and opens its swarm.

import { createHash } from "node:crypto";
import { type Env, err, ok, type Result } from "@sampan/env";
import {
  createFileCaller,
  type FileCaller,
  oneTimeVersion,
  type SharedFileInfo,
} from "../../files/file-caller.ts";
import { filterUrl, requestKey } from "../../files/file-identity.ts";
import { isDenial, parseFileRequest, redactUrl, refusal } from "../../files/file-request.ts";
import type { FileInfo, FileRequest, FileSource } from "../../files/file-source.ts";
import type { Refusal } from "../../source/source.ts";
import { formatFileId } from "../../wire/file-id.ts";
import { versionCharsMax } from "../../wire/file-messages.ts";
import { ResponseCache } from "../requests/response-cache.ts";
import { createFileIds, type FileIdOf, type FileIdsDeps } from "./file-ids.ts";

/** TTL of a sample, which is cached for one request and one version. */
const sampleMs = 600_000;
/** A download may begin this long after its description without another request to the origin. */
const describedMs = 3_000;
const entriesMax = 10_000;
/** Bytes read from each end of a file whose URL has filtered parameters. */
const sampleBytes = 4 * 1024;
/** The largest file whose bitfield fits in a message. */
const fileBytesMax = 1024 ** 4;

export interface FileRequestsDeps extends FileIdsDeps {
  /** The origin of files. Without it, the supernode distributes only blobs. */
  readonly files?: FileSource;
}

export class FileRequests {
  readonly #env: Env;
  readonly #deps: FileRequestsDeps;
  readonly #signal: AbortSignal;
  readonly #idOf: FileIdOf;
  readonly #stats: ResponseCache<Result<FileInfo, Refusal>>;
  readonly #described: ResponseCache<Result<FileInfo, Refusal>>;
  readonly #samples: ResponseCache<Result<string, Refusal>>;

  /** `signal` aborts when the supernode stops. */
  constructor(env: Env, deps: FileRequestsDeps, signal: AbortSignal) {
    this.#env = env;
    this.#deps = deps;
    this.#signal = signal;
    this.#idOf = createFileIds(deps);
    // A file can change at any time, so only concurrent callers share a response.
    this.#stats = new ResponseCache(env, { entriesMax, lifeMs: () => 0 });
    this.#described = new ResponseCache(env, { entriesMax, lifeMs: () => describedMs });
    this.#samples = new ResponseCache(env, {
      entriesMax,
      lifeMs: (sample) => (sample.ok ? sampleMs : 0),
    });
  }

  /**
   * Checks the caller's own URL and headers at the origin. Pass the result to `Swarms.admit` to
   * start the download. A file that cannot be shared is refused with status 501. Throws the
   * origin's IoErrors. `expected` is the version that this caller has just been given, if any.
   */
  async authorize(file: FileRequest, expected = ""): Promise<Result<FileCaller, Refusal>> {
    const { files } = this.#deps;
    if (files === undefined) return err(refusal(501, "the supernode does not distribute files"));
    const url = parseFileRequest(file);
    if (!url.ok) return url;
    const stat = await this.#stat(files, file, expected);
    if (!stat.ok) return stat;
    const { bytes, version } = stat.value;
    const unshared = (why: string) =>
      err(refusal(501, `cannot share ${redactUrl(file.url)}: ${why}`));
    if (bytes === null) return unshared("the source does not report its size");
    if (bytes > fileBytesMax) return unshared("it is larger than 1 TiB");
    if (version === null && expected === oneTimeVersion) {
      this.#described.delete(requestKey(file));
      // If the origin accepts another request, a resumed read could mix two versions.
      if ((await files.stat(file, this.#signal)).ok) return unshared("it has no version");
      const info = { ...stat.value, bytes, version: expected, ranges: false };
      return ok(createFileCaller(file, info, formatFileId(this.#env.random.bytes(32))));
    }
    if (version === null || version === "" || version.length > versionCharsMax) {
      return unshared("the source reports no strong ETag or settled modification time");
    }
    const info = { ...stat.value, bytes, version };
    const sample = await this.#sample(files, file, info);
    if (!sample.ok) return sample;
    return ok(createFileCaller(file, info, this.#idOf(file, info, sample.value)));
  }

  async #stat(files: FileSource, file: FileRequest, expected: string) {
    const key = requestKey(file);
    const ask = () => this.#stats.get(key, () => files.stat(file, this.#signal));
    if (expected !== "" && this.#described.has(key)) {
      const known = await this.#described.get(key, ask);
      if (known.ok && (known.value.version ?? oneTimeVersion) === expected) return known;
    }
    const stat = await ask();
    this.#described.delete(key);
    return await this.#described.get(key, async () => stat);
  }

  /**
   * A caller may filter a parameter that does select the content, and two files may have the same
   * size and version. Parts of what the origin gives this very caller tell them apart.
   */
  async #sample(
    files: FileSource,
    file: FileRequest,
    info: SharedFileInfo,
  ): Promise<Result<string, Refusal>> {
    const { bytes, ranges, version } = info;
    if (bytes === 0 || filterUrl(file).names.length === 0) return ok("");
    return await this.#samples.get(`${requestKey(file)} ${bytes} ${version}`, async () => {
      const parts = [{ start: 0, end: Math.min(sampleBytes, bytes) }];
      if (ranges && bytes > sampleBytes) parts.push({ start: bytes - sampleBytes, end: bytes });
      const hash = createHash("sha256");
      for (const part of parts) {
        const read = await files.read(file, info, part, this.#signal);
        // A URL that works only once has no second sample, so it shares with no other URL.
        if (!read.ok) return part.start > 0 && isDenial(read.error) ? ok(requestKey(file)) : read;
        for await (const chunk of read.value) hash.update(chunk);
      }
      return ok(hash.digest("base64"));
    });
  }
}
