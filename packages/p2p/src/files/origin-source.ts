// The origin of a file as a source. It validates each request and picks the protocol.

import type { Env } from "@sampan/env";
import { createHttpClient } from "@sampan/oci/remote";
import { isForbiddenAddress } from "../source/forbidden-addresses.ts";
import { parseFileRequest } from "./file-request.ts";
import type { FileSource } from "./file-source.ts";
import { createGetFile } from "./http-requests.ts";
import { readHttp, statHttp } from "./http-source.ts";

export interface OriginSourceOptions {
  /** Allowed hosts, as `host` or `host:port`, also for redirects. Null allows all. */
  readonly hosts: readonly string[] | null;
  /** A connection without progress for this long fails with `stalled`. */
  readonly stallMs: number;
  /** The limit for each HTTP host. */
  readonly connectionsMax: number;
  /**
   * Decides whether an IP address may be contacted; if not, the call throws IoError `forbidden`.
   * The default refuses cloud metadata addresses. Null allows all, for a user's own downloads.
   */
  readonly mayReach?: ((address: string) => boolean) | null;
  /** Skips certificate verification. */
  readonly insecure?: boolean;
  /** A directory in the `certs.d` layout with CAs and client certificates. */
  readonly certsDir?: string | null;
}

export interface OriginSource extends FileSource {
  /** Closes idle connections. */
  close(): void;
}

export function createOriginSource(env: Env, options: OriginSourceOptions): OriginSource {
  const { mayReach = (address: string) => !isForbiddenAddress(address) } = options;
  const http = createHttpClient(env, {
    stallMs: options.stallMs,
    connectionsMax: options.connectionsMax,
    insecure: options.insecure ?? false,
    ...(typeof options.certsDir === "string" ? { certsDirs: [options.certsDir] } : {}),
    ...(mayReach === null ? {} : { mayReach }),
  });
  const get = createGetFile(env, http, options.hosts);
  return {
    stat: async (file, signal) => {
      const url = parseFileRequest(file);
      if (!url.ok) return url;
      return await statHttp(get, { url: url.value, headers: file.headers, signal });
    },
    read: async (file, info, range, signal) => {
      const url = parseFileRequest(file);
      if (!url.ok) return url;
      return await readHttp(get, { url: url.value, headers: file.headers, signal }, info, range);
    },
    close: () => http.close(),
  };
}
