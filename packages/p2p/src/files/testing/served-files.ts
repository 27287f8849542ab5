// HTTP servers for tests: one with any handler, and one that serves the files of a source.

import { once } from "node:events";
import { createServer, type RequestListener, type Server } from "node:http";
import type { AddressInfo, Server as TcpServer } from "node:net";
import type { TestContext } from "node:test";
import { formatContentRange, parseRange } from "@sampan/oci/model";
import { fileAt, readRange } from "../conformance.ts";
import type { FileSource } from "../file-source.ts";

/** Listens on a free loopback port, and returns `127.0.0.1:PORT`. */
export async function listenLocally(server: TcpServer): Promise<string> {
  await once(server.listen(0, "127.0.0.1"), "listening");
  return `127.0.0.1:${(server.address() as AddressInfo).port}`;
}

/** Runs the server until the test ends, and returns `127.0.0.1:PORT`. */
export function runServer(t: TestContext, server: Server): Promise<string> {
  t.after(() => server.close().closeAllConnections());
  return listenLocally(server);
}

/** Returns the server's URL without a final slash. */
export async function serveHttp(t: TestContext, handle: RequestListener): Promise<string> {
  return `http://${await runServer(t, createServer(handle))}`;
}

/** Maps a version of the memory source to a time long ago. */
export function timeOfVersion(version: string | null): Date {
  return new Date(Date.UTC(2020, 0, 1, 0, 0, Number(version?.slice(1))));
}

export interface ServedFilesOptions {
  readonly ranges: boolean;
  readonly validator: "etag" | "last-modified";
}

/** Like S3, the server ignores If-Range. */
export function serveFiles(
  t: TestContext,
  source: FileSource,
  { ranges, validator }: ServedFilesOptions,
): Promise<string> {
  return serveHttp(t, async (request, response) => {
    const file = fileAt(`http://${request.headers.host}${request.url}`);
    const info = await source.stat(file, new AbortController().signal);
    if (!info.ok) return void response.writeHead(info.error.status).end();
    const { version } = info.value;
    const content = await readRange(source, file, info.value);
    const part = parseRange(ranges ? request.headers.range : undefined, content.length);
    if (part.type === "unsatisfiable") return void response.writeHead(416).end();
    const value = validator === "etag" ? `"${version}"` : timeOfVersion(version).toUTCString();
    response.setHeader(validator, value);
    if (part.type === "whole") return void response.end(content);
    response.statusCode = 206;
    response.setHeader("content-range", formatContentRange(part.range, content.length));
    response.end(content.subarray(part.range.start, part.range.end));
  });
}
