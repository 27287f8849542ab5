// A feed on a web server, such as OSV's public export or a mirror of it.

import type { Env } from "@sampan/env";
import { createHttpClient, type HttpResponse, sendFollowing } from "@sampan/oci/remote";
import { ScanError } from "../model.ts";
import { archiveName } from "./file-names.ts";
import { downloadBytesMax } from "./limits.ts";
import { type Source, StatusError } from "./source.ts";

export const connectionsMax = 8;
const stallMs = 30_000;

export function createHttpSource(env: Env, location: string): Source {
  const base = new URL(location);
  const name = base.origin + base.pathname.replace(/\/+$/, "");
  const http = createHttpClient(env, { stallMs, connectionsMax });

  function send(method: "GET" | "HEAD", path: readonly string[], signal: AbortSignal) {
    const url = new URL(`${name}/${path.map(encodeURIComponent).join("/")}`);
    const request = { method, url, headers: {}, signal, repeatable: true };
    return sendFollowing(http, request, null);
  }

  async function get(path: readonly string[], signal: AbortSignal): Promise<HttpResponse | null> {
    const response = await send("GET", path, signal);
    if (response.status === 200) return response;
    response.discard();
    if (response.status === 404) return null;
    throw new StatusError(path, response.status);
  }

  return {
    name,
    isLocal: false,
    async stat(ecosystem, signal) {
      const path = [ecosystem, archiveName];
      const response = await send("HEAD", path, signal);
      response.discard();
      if (response.status === 404) return null;
      if (response.status === 405 || response.status === 501) return { version: null, fileMs: 0 };
      if (response.status !== 200) throw new StatusError(path, response.status);
      const validator = response.header("etag") ?? response.header("last-modified");
      const fileMs = Date.parse(response.header("last-modified") ?? "") || 0;
      return { fileMs, version: validator && `${validator} ${response.header("content-length")}` };
    },
    async all(ecosystem, { spool, signal, onProgress }) {
      const file = await spool.create();
      const response = await get([ecosystem, archiveName], signal);
      if (response === null) throw new StatusError([ecosystem, archiveName], 404);
      const total = Number(response.header("content-length")) || null;
      let done = 0;
      for await (const chunk of response.stream()) {
        if (total !== null && total > downloadBytesMax) {
          throw new ScanError(`${archiveName} is larger than ${downloadBytesMax} bytes`);
        }
        await spool.append(file, chunk);
        done += chunk.length;
        onProgress({ phase: "downloading", unit: "bytes", done, total });
      }
      return { type: "archive", fd: file.fd };
    },
    open: async (ecosystem, file, signal) =>
      (await get([ecosystem, file], signal))?.stream() ?? null,
    close: () => http.close(),
  };
}
