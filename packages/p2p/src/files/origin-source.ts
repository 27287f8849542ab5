// The origin of a file as a source. It validates each request and picks the protocol.

import type { Env, Result } from "@sampan/env";
import { createContextFor, createHttpClient, type HttpClientOptions } from "@sampan/oci/remote";
import { isForbiddenAddress } from "../source/forbidden-addresses.ts";
import { withPatience } from "../source/patience.ts";
import type { Refusal } from "../source/source.ts";
import { createThreadedClient } from "../source/threads/threaded-client.ts";
import { parseFileRequest } from "./file-request.ts";
import type { DirectoryEntry, FileRequest, FileSource } from "./file-source.ts";
import type { FtpSource } from "./ftp-source.ts";
import { createGetFile, type GetFile } from "./http-requests.ts";
import { HttpSource, keptMax } from "./http-source.ts";
import { routeSmallFiles } from "./small-file-routing.ts";

export interface OriginSourceOptions {
  /** Allowed hosts, as `host` or `host:port`, also for redirects. Null allows all. */
  readonly hosts: readonly string[] | null;
  /** A connection without progress for this long fails with `stalled`. */
  readonly stallMs: number;
  /** The time that an HTTP server has to begin its response. The default is `stallMs`. */
  readonly responseMs?: number;
  /** Waits longer for an HTTP server that is slow; see source/patience.ts. */
  readonly isPatient?: boolean;
  /** The limit for each HTTP host, apart from a few responses that wait for their reader. */
  readonly connectionsMax: number;
  /** Large reads run in up to this many worker threads. The default is 0. */
  readonly threadsMax?: number;
  /**
   * Decides whether an IP address may be contacted; if not, the call throws IoError `forbidden`.
   * The default refuses cloud metadata addresses. Null allows all, for a user's own downloads.
   */
  readonly mayReach?: ((address: string, host: string) => boolean) | null;
  /** True if an earlier process may have cached a file, so that `stat` should not begin to read it. */
  readonly hasOlderCache?: boolean;
  /** Skips certificate verification. */
  readonly insecure?: boolean;
  /** A directory in the `certs.d` layout with CAs and client certificates. */
  readonly certsDir?: string | null;
}

export interface OriginSource extends FileSource {
  /** Lists one directory of an FTP server. The names are not checked. */
  listFtp(directory: FileRequest, signal: AbortSignal): Promise<Result<DirectoryEntry[], Refusal>>;
  /** Sends one HTTP request, for an API whose response headers matter. */
  readonly get: GetFile;
  /** Closes idle connections. */
  close(): void;
}

export function createOriginSource(env: Env, options: OriginSourceOptions): OriginSource {
  const { mayReach = (address: string) => !isForbiddenAddress(address) } = options;
  const { hosts, stallMs, connectionsMax, insecure = false, certsDir } = options;
  const tls = { insecure, ...(typeof certsDir === "string" ? { certsDirs: [certsDir] } : {}) };
  const guard = mayReach === null ? {} : { mayReach };
  const httpOptions: HttpClientOptions = {
    isBulk: true,
    stallMs,
    responseMs: options.responseMs ?? stallMs,
    connectionsMax: connectionsMax + keptMax,
    lenient: true,
    ...tls,
    ...guard,
  };
  // The request that finds out the size of a file also downloads it.
  const threads = { threadsMax: options.threadsMax ?? 0, isUnsizedLarge: true };
  const threaded = createThreadedClient(env, httpOptions, threads);
  const http =
    threads.threadsMax === 0
      ? threaded
      : routeSmallFiles(threaded, createHttpClient(env, httpOptions));
  const get = createGetFile(
    env,
    options.isPatient === true ? withPatience(env.clock, http) : http,
    hosts,
  );
  const web = new HttpSource(env.clock, get, options.hasOlderCache === true);
  const contextFor = createContextFor(env.clock, tls);
  const ftp = async (): Promise<FtpSource> => {
    const { createFtpSource } = await import("./ftp-source.ts");
    const tlsFor = (url: URL) => ({ ...contextFor(url), rejectUnauthorized: !insecure });
    return createFtpSource(env.clock, { hosts, stallMs, mayReach, tlsFor });
  };
  return {
    stat: async (file, signal) => {
      const url = parseFileRequest(file);
      if (!url.ok) return url;
      if (isFtp(url.value)) return await (await ftp()).stat(url.value, signal);
      return await web.stat(file, signal);
    },
    read: async (file, info, range, signal) => {
      const url = parseFileRequest(file);
      if (!url.ok) return url;
      if (isFtp(url.value)) return await (await ftp()).read(url.value, info, range, signal);
      return await web.read(file, info, range, signal);
    },
    get,
    listFtp: async (directory, signal) => {
      const url = parseFileRequest(directory);
      return url.ok ? await (await ftp()).list(url.value, signal) : url;
    },
    close: () => {
      web.close();
      http.close();
    },
  };
}

function isFtp(url: URL): boolean {
  return url.protocol.startsWith("ftp");
}
