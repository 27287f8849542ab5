// Answers a GET request from a file source, which on an agent is the swarm.

import { err, ok, type Result } from "@sampan/env";
import { formatContentRange, parseRange } from "@sampan/oci/model";
import type { FileInfo, FileSource } from "../files/file-source.ts";
import { sliceStream } from "../files/slice.ts";
import { hasBody, type ProxyExchange, requestHeaders } from "./forward.ts";

/** The origin evaluates these itself. */
const conditions: readonly string[] = [
  "if-match",
  "if-modified-since",
  "if-none-match",
  "if-unmodified-since",
];
/** The proxy applies the range itself, and a file source never asks for compression. */
const omitted: readonly string[] = ["accept-encoding", "if-range", "range"];

export function isPlainGet({ method, request }: ProxyExchange): boolean {
  return (
    method === "GET" && !hasBody(request) && !conditions.some((name) => name in request.headers)
  );
}

/**
 * Writes the response's head and returns its body. If the file cannot be shared, it writes nothing
 * and returns the reason.
 */
export async function download(
  files: FileSource,
  filteredQueryParams: readonly string[],
  { request, response, url, signal }: ProxyExchange,
): Promise<Result<AsyncIterable<Uint8Array>, string>> {
  const headers = requestHeaders(request).filter(([name]) => !omitted.includes(name));
  const file = { url: url.href, headers, filteredQueryParams };
  const found = await files.stat(file, signal);
  if (!found.ok) return err(found.error.message);
  const info = found.value;
  const { bytes } = info;
  if (bytes === null || info.version === null) return err("the file has no size or no version");
  const isCurrent = matchesVersion(request.headers["if-range"], info);
  const asked = parseRange(isCurrent ? request.headers.range : undefined, bytes);
  if (asked.type === "unsatisfiable") {
    response.writeHead(416, { "content-range": `bytes */${bytes}`, "content-length": 0 });
    return ok(sliceStream([], { start: 0, end: 0 }, url));
  }
  const range = asked.type === "partial" ? asked.range : { start: 0, end: bytes };
  const read = await files.read(file, info, range, signal);
  if (!read.ok) return err(read.error.message);
  // A body of another length then breaks the connection, instead of corrupting the next response.
  response.strictContentLength = true;
  response.writeHead(asked.type === "partial" ? 206 : 200, {
    ...info.headers,
    ...(asked.type === "partial" ? { "content-range": formatContentRange(range, bytes) } : {}),
    "accept-ranges": "bytes",
    "content-length": range.end - range.start,
  });
  return read;
}

/** If-Range needs an exact match of a strong validator (RFC 9110, section 13.1.5). */
function matchesVersion(condition: string | string[] | undefined, { headers }: FileInfo): boolean {
  if (condition === undefined) return true;
  return condition === headers[String(condition).startsWith('"') ? "etag" : "last-modified"];
}
