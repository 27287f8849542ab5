// Downloads one file from any source. The output appears only when it is complete and verified,
// and it holds exactly one version of the file.

import { hash } from "node:crypto";
import { statfs } from "node:fs/promises";
import { dirname } from "node:path";
import { type Env, errorCode, errorMessage, IoError, withAnySignal } from "@sampan/env";
import type { AgentFileSource } from "../files/agent-file-source.ts";
import { isArtifactUrl } from "../files/artifact-url.ts";
import type {
  DescribedFile,
  DescribingSource,
  FileInfo,
  FileRequest,
  FileSource,
} from "../files/file-source.ts";
import { Waiter } from "../files/waits.ts";
import { inlineFileBytesMax } from "../wire/inline-files.ts";
import { computeDigest, type FileDigest } from "./digest.ts";
import { accepted, isNetworkFailure, isTransient, withRetries } from "./failures.ts";
import { HandOver } from "./hand-over.ts";
import { addOrigins, noOrigins, type Origins } from "./origins.ts";
import {
  checkOutput,
  contentOf,
  explainDiskError,
  freeSpace,
  type NewFile,
  publish,
  syncName,
  writeOutput,
} from "./output.ts";
import { PartialFile } from "./partial-file.ts";
import { bytesIn } from "./ranges.ts";
import { SmallFile } from "./small-file.ts";
import { type AcquireLock, clearStaging, openStaging, type Staging } from "./staging.ts";
import { recordProgress, type Transfer, transferRanges, transferWhole } from "./transfer.ts";
import type { TreeWriter } from "./tree-writer.ts";

export interface Route {
  readonly source: FileSource | DescribingSource;
  /** The number of ranges to read at once. */
  readonly connections: number;
  /** The same as `source`, if that is an agent. */
  readonly agent?: AgentFileSource;
}

export interface DownloadDeps {
  readonly route: Route;
  /** Takes over if the network fails on the first route, as when an agent stops. */
  readonly fallback: Route | null;
  readonly acquireLock: AcquireLock;
  /** Writes the small files, if the download is one of many. */
  readonly writer?: TreeWriter;
  /** Waits until the rate limit allows more data. */
  throttle(bytes: number, signal: AbortSignal): Promise<void>;
}

export interface Download {
  readonly file: FileRequest;
  readonly output: string;
  readonly overwrite: boolean;
  readonly digest: FileDigest | null;
  /** Null means no limit. */
  readonly timeoutMs: number | null;
  /** How the output gets the file in an agent's cache. The default is `copy`, else `stream`. */
  readonly delivery?: "copy" | "link" | "stream";
  readonly observer: DownloadObserver;
}

export interface DownloadObserver {
  /** Called again whenever the download restarts. `bytes` is null if the size is unknown. */
  started(bytes: number | null, resumedBytes: number): void;
  received(bytes: number): void;
  notice(message: string): void;
}

export interface Downloaded {
  readonly bytes: number;
  /** The part that an earlier run or route had already fetched. */
  readonly resumedBytes: number;
  /** The origins of the bytes that this run has fetched. */
  readonly origins?: Origins;
}

/** The limit on versions to try of a file that keeps changing. */
const versionsMax = 3;

/** Throws an IoError with a message for the user, or the signal's reason. */
export async function downloadFile(
  env: Env,
  deps: DownloadDeps,
  download: Download,
  outer: AbortSignal,
): Promise<Downloaded> {
  const { output, overwrite, timeoutMs } = download;
  const timeout = new AbortController();
  const expire = () =>
    timeout.abort(new IoError("timeout", "the time limit has passed; raise it with --timeout"));
  const timer = timeoutMs === null ? null : env.clock.timer(timeoutMs, expire);
  try {
    await checkOutput(output, overwrite);
    let opening: Promise<Staging> | undefined;
    const staging = async (): Promise<string> => {
      opening ??= openStaging(output, deps.acquireLock);
      return (await opening).path;
    };
    try {
      // A single download finds a busy or unwritable output before it uses its URL.
      if (deps.writer === undefined) await staging();
      return await withAnySignal([outer, timeout.signal], (signal) =>
        downloadAnyVersion({
          env,
          clock: env.clock,
          waiter: new Waiter(env.clock, { notice: (message) => download.observer.notice(message) }),
          deps,
          download: withDigestHint(download),
          staging,
          origins: noOrigins(),
          signal,
        }),
      );
    } finally {
      await (await opening?.catch(() => null))?.close();
    }
  } catch (error) {
    outer.throwIfAborted();
    timeout.signal.throwIfAborted();
    throw explainDiskError(error, output);
  } finally {
    timer?.cancel();
  }
}

/** Tells an agent the digest, so that it can look for the file in its cache. */
function withDigestHint(download: Download): Download {
  const { digest, file } = download;
  if (digest === null || !["sha256", "sha512"].includes(digest.algorithm)) return download;
  return { ...download, file: { ...file, digest: `${digest.algorithm}:${digest.value}` } };
}

/** Throws a refusal like `accepted`. */
export async function describe(
  { source }: Route,
  file: FileRequest,
  signal: AbortSignal,
): Promise<DescribedFile> {
  if ("describe" in source) return accepted(await source.describe(file, signal));
  return { info: accepted(await source.stat(file, signal)) };
}

interface Job extends Pick<Transfer, "clock" | "waiter"> {
  readonly env: Env;
  readonly deps: DownloadDeps;
  readonly download: Download;
  /** Returns the output's staging directory, which the first call opens. */
  staging(): Promise<string>;
  readonly origins: Origins;
  readonly signal: AbortSignal;
}

async function downloadAnyVersion(job: Job): Promise<Downloaded> {
  const { deps, download, signal } = job;
  let { route } = deps;
  for (let versions = 1; ;) {
    try {
      const found = await withRetries(job, signal, () => describe(route, download.file, signal));
      const { info } = found;
      const attempt = () => downloadVersion(job, route, found);
      // A transfer in ranges retries each of them itself.
      return await (isResumable(info) ? attempt() : withRetries(job, signal, attempt));
    } catch (error) {
      if (signal.aborted) throw error;
      if (isNetworkFailure(error) && deps.fallback !== null && route !== deps.fallback) {
        download.observer.notice(`${errorMessage(error)}; continuing from the source`);
        route = deps.fallback;
      } else if (errorCode(error) === "modified" && versions++ < versionsMax) {
        download.observer.notice(`${errorMessage(error)}; starting again`);
      } else if (errorCode(error) !== "changed") {
        throw error;
      } else if (versions++ < versionsMax) {
        download.observer.notice("the file changed at the source; starting again");
      } else {
        const cause = `the file changed at the source during each of ${versionsMax} attempts`;
        throw new IoError("changed", `${cause}; try again when it is no longer being written`);
      }
    }
  }
}

async function downloadVersion(job: Job, route: Route, found: DescribedFile): Promise<Downloaded> {
  const { env, deps, download, signal } = job;
  const { file, observer, output } = download;
  const { content, info } = found;
  // An agent has no file of a small blob to link to.
  const isCopied = info.bytes === 0 || (isArtifactUrl(file) && isSmall(info));
  const isLink = download.delivery === "link" && !isCopied;
  const key = () => (isResumable(info) && !isLink ? resumeKey(download, info) : env.random.uuid());
  const partial =
    isSmall(info) && !isLink
      ? new SmallFile(info.bytes, (bytes) => saveSmall(job, { ...download, content: bytes }))
      : await PartialFile.open(await job.staging(), key());
  let keep = false;
  try {
    const resumedBytes = bytesIn(partial.done);
    if (resumedBytes === 0) Object.assign(job.origins, noOrigins());
    const isOnDisk = partial instanceof PartialFile;
    if (info.bytes !== null && isOnDisk && !isLink)
      await checkSpace(output, info.bytes - resumedBytes);
    observer.started(info.bytes, resumedBytes);
    let [written, shown] = [resumedBytes, resumedBytes];
    const show = (bytes: number): void => {
      if (bytes > shown) observer.received(bytes - shown);
      shown = Math.max(shown, bytes);
    };
    const transfer: Transfer = {
      clock: env.clock,
      waiter: job.waiter,
      source: route.source,
      file,
      info,
      partial,
      stored: show,
      received: (bytes, until) => {
        written += bytes;
        show(written);
        return deps.throttle(bytes, until);
      },
    };
    if (isLink && isOnDisk) await saveLink(job, route, { ...transfer, partial });
    else {
      const isHandedOver = await (content
        ? take(job, transfer, content)
        : fill(job, route, transfer));
      await checkDigest(job, transfer, partial.content(signal));
      // The supernode has checked the version of a file in the cache.
      if (download.digest === null && !isHandedOver) await checkUnchanged(transfer, signal);
      await partial.publish(output, download.overwrite);
    }
    return { bytes: info.bytes ?? bytesIn(partial.done), resumedBytes, origins: job.origins };
  } catch (error) {
    const isWrong = ["changed", "digest", "modified", "protocol"].includes(errorCode(error) ?? "");
    keep = isResumable(info) && !isWrong && partial.done.length > 0;
    // If the disk has no room for this record, the previous one still holds.
    if (keep) await partial.checkpoint().catch(() => {});
    throw error;
  } finally {
    await partial.close(keep);
  }
}

function isSmall(info: FileInfo): info is FileInfo & { readonly bytes: number } {
  return info.bytes !== null && info.bytes <= inlineFileBytesMax;
}

async function saveSmall({ deps, staging }: Job, file: NewFile): Promise<void> {
  if (deps.writer !== undefined) return await deps.writer.write(file);
  await clearStaging(await staging(), null);
  await writeOutput(await staging(), file);
  await syncName(file.output);
}

/** Uses the content that came with the file's description. */
async function take(
  { origins, signal }: Job,
  { partial, received }: Transfer,
  { bytes, from }: NonNullable<DescribedFile["content"]>,
): Promise<true> {
  await partial.write(0, bytes);
  origins[from] += bytes.length;
  await received(bytes.length, signal);
  return true;
}

/** Takes what it can from an agent's cache, and reads the rest. Returns true if there was no rest. */
async function fill(job: Job, route: Route, transfer: Transfer): Promise<boolean> {
  const { env, download, origins, signal } = job;
  const { info, partial } = transfer;
  const { agent } = route;
  const mayCopy = agent && download.delivery !== "stream" && info.version !== null && info.bytes;
  const handOver =
    mayCopy && partial instanceof PartialFile
      ? new HandOver(
          env,
          { ...transfer, partial },
          { agent, directory: await job.staging(), hardLink: false },
        )
      : null;
  const before = bytesIn(partial.done);
  const streamed = noOrigins();
  let copied = 0;
  try {
    if (handOver !== null) {
      const isCopied = await copyFromCache(handOver, transfer, signal);
      copied = bytesIn(partial.done) - before;
      addOrigins(origins, copied, handOver.counts);
      if (isCopied) return true;
    }
    const source = agent?.counting(streamed) ?? route.source;
    if (isResumable(info)) {
      const plan = { bytes: info.bytes, connections: route.connections };
      await transferRanges({ ...transfer, source }, plan, signal);
    } else await transferWhole({ ...transfer, source }, signal);
    // The hand-over started the agent's download, so the stream took its first pieces for cached.
    if (copied === 0 && streamed.source === 0)
      Object.assign(streamed, await handOver?.finalCounts());
    return false;
  } finally {
    const bytes = bytesIn(partial.done) - before - copied;
    if (agent) addOrigins(origins, bytes, streamed);
    else origins.source += bytes;
    await handOver?.close();
  }
}

/** Returns false if the agent must stream the rest, which has its own retries and fallback. */
async function copyFromCache(handOver: HandOver, transfer: Transfer, signal: AbortSignal) {
  const stop = new AbortController();
  const [copied, recorded] = await Promise.allSettled([
    handOver.copy(signal).finally(() => stop.abort()),
    recordProgress(transfer, stop.signal),
  ]);
  if (recorded.status === "rejected") throw recorded.reason;
  if (copied.status === "fulfilled") return true;
  const error: unknown = copied.reason;
  if (signal.aborted || !(error instanceof IoError)) throw error;
  if (["changed", "modified"].includes(error.code)) throw error;
  return false;
}

async function saveLink(
  job: Job,
  { agent }: Route,
  transfer: Transfer<PartialFile>,
): Promise<void> {
  const { env, download, signal } = job;
  const directory = await job.staging();
  const { bytes, version } = transfer.info;
  const linkError = (cause: string) =>
    new IoError(
      "link",
      `cannot link ${download.output}: ${cause}; omit --force-hard-link to copy it`,
    );
  if (agent === undefined) throw linkError("there is no agent");
  if (bytes === null || version === null) throw linkError("the source gives no size or version");
  await withRetries(job, signal, async () => {
    const handOver = new HandOver(env, transfer, { agent, directory, hardLink: true });
    try {
      const { path, handle } = await handOver.link(download.output, signal);
      await checkDigest(job, transfer, contentOf(handle, signal));
      await publish(path, download.output, download.overwrite);
      addOrigins(job.origins, bytes, handOver.counts);
    } catch (error) {
      throw errorCode(error) === "uncached" ? linkError(errorMessage(error)) : error;
    } finally {
      await handOver.close();
    }
  });
}

function isResumable(info: FileInfo): info is FileInfo & { readonly bytes: number } {
  return info.ranges && info.version !== null && info.bytes !== null;
}

/**
 * Identifies the content. Headers may select it, so they count, unless a digest will check the
 * result. A download with a digest therefore also resumes with a renewed token.
 */
function resumeKey({ file, digest }: Download, { version, bytes }: FileInfo): string {
  const url = new URL(file.url);
  url.password = "";
  url.hash = "";
  for (const name of file.filteredQueryParams) url.searchParams.delete(name);
  const identity = [url.href, version, bytes, digest ?? file.headers];
  return hash("sha256", JSON.stringify(identity), "hex");
}

/** A server notices nothing if a file is overwritten in place during a response, so ask again. */
async function checkUnchanged({ source, file, info }: Transfer, signal: AbortSignal) {
  if (info.version === null) return;
  // No answer is no evidence of a change: a signed URL may have expired by now.
  const now = await source.stat(file, signal).catch((error: unknown) => {
    if (isTransient(error)) return null;
    throw error;
  });
  if (now?.ok && (now.value.version !== info.version || now.value.bytes !== info.bytes)) {
    throw new IoError("changed", "the file changed at the source");
  }
}

async function checkDigest(
  { download, signal }: Job,
  transfer: Transfer,
  content: AsyncIterable<Uint8Array>,
) {
  if (download.digest === null) return;
  const { algorithm, value, prefix } = download.digest;
  const actual = await computeDigest(algorithm, content, prefix);
  if (actual === value) return;
  await checkUnchanged(transfer, signal);
  throw new IoError(
    "digest",
    `digest mismatch: expected ${algorithm}:${value}, but the file has ${algorithm}:${actual}; ` +
      "check the URL and --digest",
  );
}

/** Fails before the download fills a disk that cannot hold it. */
async function checkSpace(output: string, neededBytes: number): Promise<void> {
  const disk = await statfs(dirname(output)).catch(() => null);
  // Some network and FUSE filesystems report no size.
  if (disk === null || disk.blocks === 0) return;
  const freeBytes = disk.bfree * disk.bsize;
  if (freeBytes >= neededBytes) return;
  const cause = `it needs ${neededBytes} more bytes, and ${freeBytes} are free`;
  throw new IoError("disk-full", `not enough space for ${output}: ${cause}; ${freeSpace}`);
}
