// Downloads one file from any source. The output appears only when it is complete and verified,
// and it holds exactly one version of the file.

import { createHash } from "node:crypto";
import { statfs } from "node:fs/promises";
import { dirname } from "node:path";
import { type Env, errorCode, errorMessage, IoError, withAnySignal } from "@sampan/env";
import type { FileInfo, FileRequest, FileSource } from "../files/file-source.ts";
import { computeDigest, type FileDigest } from "./digest.ts";
import { accepted, isNetworkFailure, isTransient, withRetries } from "./failures.ts";
import { checkOutput, explainDiskError, freeSpace } from "./output.ts";
import { PartialFile } from "./partial-file.ts";
import { bytesIn } from "./ranges.ts";
import { type AcquireLock, openStaging } from "./staging.ts";
import { type Transfer, transferRanges, transferWhole } from "./transfer.ts";

export interface Route {
  readonly source: FileSource;
  /** The number of ranges to read at once. */
  readonly connections: number;
}

export interface DownloadDeps {
  readonly route: Route;
  /** Takes over if the network fails on the first route, as when an agent stops. */
  readonly fallback: Route | null;
  readonly acquireLock: AcquireLock;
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
    const staging = await openStaging(output, deps.acquireLock);
    try {
      return await withAnySignal([outer, timeout.signal], (signal) =>
        downloadAnyVersion({ env, deps, download, directory: staging.path, signal }),
      );
    } finally {
      await staging.close();
    }
  } catch (error) {
    outer.throwIfAborted();
    timeout.signal.throwIfAborted();
    throw explainDiskError(error, output);
  } finally {
    timer?.cancel();
  }
}

interface Job {
  readonly env: Env;
  readonly deps: DownloadDeps;
  readonly download: Download;
  readonly directory: string;
  readonly signal: AbortSignal;
}

async function downloadAnyVersion(job: Job): Promise<Downloaded> {
  const { env, deps, download, signal } = job;
  let { route } = deps;
  for (let versions = 1; ; ) {
    try {
      const stat = async () => accepted(await route.source.stat(download.file, signal));
      const info = await withRetries(env.clock, signal, stat);
      const attempt = () => downloadVersion(job, route, info);
      // A transfer in ranges retries each of them itself.
      return await (isResumable(info) ? attempt() : withRetries(env.clock, signal, attempt));
    } catch (error) {
      if (signal.aborted) throw error;
      if (isNetworkFailure(error) && deps.fallback !== null && route !== deps.fallback) {
        download.observer.notice(`${errorMessage(error)}; continuing from the source`);
        route = deps.fallback;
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

async function downloadVersion(job: Job, route: Route, info: FileInfo): Promise<Downloaded> {
  const { env, deps, download, directory, signal } = job;
  const { file, observer, output } = download;
  const key = isResumable(info) ? resumeKey(download, info) : env.random.uuid();
  const partial = await PartialFile.open(directory, key);
  let keep = false;
  try {
    const resumedBytes = bytesIn(partial.done);
    if (info.bytes !== null) await checkSpace(output, info.bytes - resumedBytes);
    observer.started(info.bytes, resumedBytes);
    const transfer: Transfer = {
      clock: env.clock,
      source: route.source,
      file,
      info,
      partial,
      received: (bytes, until) => {
        observer.received(bytes);
        return deps.throttle(bytes, until);
      },
    };
    if (isResumable(info)) {
      await transferRanges(transfer, { bytes: info.bytes, connections: route.connections }, signal);
    } else await transferWhole(transfer, signal);
    if (download.digest === null) await checkUnchanged(transfer, signal);
    else await checkDigest(transfer, download.digest, signal);
    await partial.publish(output, download.overwrite);
    return { bytes: bytesIn(partial.done), resumedBytes };
  } catch (error) {
    const isWrong = ["changed", "digest", "protocol"].includes(errorCode(error) ?? "");
    keep = isResumable(info) && !isWrong && partial.done.length > 0;
    // If the disk has no room for this record, the previous one still holds.
    if (keep) await partial.checkpoint().catch(() => {});
    throw error;
  } finally {
    await partial.close(keep);
  }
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
  return createHash("sha256").update(JSON.stringify(identity)).digest("hex");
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

async function checkDigest(transfer: Transfer, expected: FileDigest, signal: AbortSignal) {
  const { algorithm, value } = expected;
  const actual = await computeDigest(algorithm, transfer.partial.content(signal));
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
