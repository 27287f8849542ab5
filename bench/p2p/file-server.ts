// A program that serves unchanging files over HTTP, with ranges: `file-server HOST PORT FILE…`.

import { createReadStream, statSync } from "node:fs";
import { createServer } from "node:http";
import { basename } from "node:path";
import { pipeline } from "node:stream";

const [host, port, ...files] = process.argv.slice(2);

createServer((request, response) => {
  const file = files.find((each) => `/${basename(each)}` === request.url);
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
  pipeline(createReadStream(file, { start, end }), response, () => undefined);
}).listen(Number(port), host);
