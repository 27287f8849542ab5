// A program that serves unchanging files over HTTP, with ranges: `file-server HOST PORT BLOBS_JSON`.
// A path ends with the name of a file or, as in a registry, with its digest.

import { createReadStream, statSync } from "node:fs";
import { createServer } from "node:http";
import { basename } from "node:path";
import { pipeline } from "node:stream";
import type { Blob } from "./way.ts";

const [host, port, json = "[]"] = process.argv.slice(2);
const blobs: readonly Blob[] = JSON.parse(json);
/** Large reads leave the CPU to the programs that are measured. */
const highWaterMark = 1024 * 1024;

createServer((request, response) => {
  const name = basename(request.url ?? "");
  const file = blobs.find((blob) =>
    [basename(blob.file), `sha256:${blob.hash}`].includes(name),
  )?.file;
  if (file === undefined) {
    response.writeHead(request.url === "/" ? 200 : 404).end();
    return;
  }
  const { size, mtimeMs } = statSync(file);
  const range = /^bytes=(\d+)-(\d*)$/.exec(request.headers.range ?? "");
  const start = Number(range?.[1] ?? 0);
  const end = Math.min(range?.[2] ? Number(range[2]) : size, size - 1);
  if (range !== null) response.setHeader("content-range", `bytes ${start}-${end}/${size}`);
  response.writeHead(range === null ? 200 : 206, {
    etag: `"${size}-${mtimeMs}"`,
    "accept-ranges": "bytes",
    "content-length": end - start + 1,
  });
  if (request.method === "HEAD") response.end();
  else pipeline(createReadStream(file, { start, end, highWaterMark }), response, () => undefined);
}).listen(Number(port), host);
