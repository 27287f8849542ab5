// HTTP servers that bend the rules, but from which `curl -L` downloads the file.

import type { IncomingMessage, OutgoingHttpHeaders, ServerResponse } from "node:http";
import { formatContentRange, parseRange } from "@sampan/oci/model";

export interface Visit {
  readonly request: IncomingMessage;
  readonly response: ServerResponse;
  readonly content: Buffer;
  /** The number of earlier requests, and of those whose responses are still open. */
  readonly count: number;
  readonly open: number;
}

type Origin = (visit: Visit) => unknown;

const etag = '"a"';
const day = (number: number): string => new Date(Date.UTC(2020, 0, 1 + number)).toUTCString();

export function send(
  { request, response, content }: Visit,
  headers: OutgoingHttpHeaders = { etag },
  bytesMax = content.length,
) {
  const asked = parseRange(request.headers.range, content.length);
  if (asked.type === "unsatisfiable") return response.writeHead(416).end();
  if (asked.type === "whole") return whole({ response, content }, 200, headers);
  const { start } = asked.range;
  const end = Math.min(asked.range.end, start + bytesMax);
  response.setHeader("content-range", formatContentRange({ start, end }, content.length));
  return whole({ response, content: content.subarray(start, end) }, 206, headers);
}

function whole(
  { response, content }: Pick<Visit, "response" | "content">,
  status = 200,
  headers: OutgoingHttpHeaders = { etag },
) {
  return response.writeHead(status, { "content-length": content.length, ...headers }).end(content);
}

const refuse = ({ response }: Visit, status: number) => response.writeHead(status).end();
const redirect = ({ response }: Visit, location: string) =>
  response.writeHead(302, { location }).end();

const onRange =
  (answer: Origin): Origin =>
  (visit) =>
    visit.request.headers.range === undefined ? whole(visit) : answer(visit);
const once =
  (answer: Origin): Origin =>
  (visit) =>
    visit.count === 0 ? answer(visit) : refuse(visit, 410);
/** `SIZE` in the head stands for the size of the content. */
const raw =
  (head: string): Origin =>
  ({ request, content }) => {
    request.socket.write(head.replaceAll("SIZE", String(content.length)), "latin1");
    request.socket.end(content);
  };
const withHeader = (line: string): Origin =>
  raw(`HTTP/1.1 200 OK\r\nConnection: close\r\n${line}\r\nContent-Length: SIZE\r\n\r\n`);
const via =
  (location: (visit: Visit) => string, target: Origin = send): Origin =>
  (visit) =>
    visit.request.url === "/file" ? redirect(visit, location(visit)) : target(visit);

/** Each serves the content at `/file`. */
export const awkwardOrigins: Readonly<Record<string, Origin>> = {
  "rejects HEAD": (v) => (v.request.method === "GET" ? send(v) : refuse(v, 405)),
  "requires Accept": (v) => (v.request.headers.accept ? send(v) : refuse(v, 406)),
  "offers ranges and ignores them": (v) => whole(v, 200, { etag, "accept-ranges": "bytes" }),
  "rejects a range with 400": onRange((v) => refuse(v, 400)),
  "rejects a range with 416": onRange((v) => refuse(v, 416)),
  "hangs up on a range": onRange((v) => v.request.socket.destroy()),
  "omits Content-Range": onRange((v) => whole(v, 206)),
  "sends the whole file as any range": onRange((v) => {
    const [, first, last] = /(\d+)-(\d*)/.exec(v.request.headers.range ?? "") ?? [];
    const { length } = v.content;
    whole(v, 206, { etag, "content-range": `bytes ${first}-${last || length - 1}/${length}` });
  }),
  "sends ranges with status 200": onRange((v) => {
    const { writeHead } = v.response;
    const always200 = (_: number, headers: OutgoingHttpHeaders) =>
      writeHead.call(v.response, 200, headers);
    send({ ...v, response: Object.assign(v.response, { writeHead: always200 }) });
  }),
  "shortens ranges": (v) => send(v, { etag }, 1_000),
  "sends no length": (v) => v.response.writeHead(200, { etag }).end(v.content),
  "answers with 203": (v) => whole(v, 203),
  "encodes unasked": (v) => send(v, { etag, "content-encoding": "gzip" }),
  "has a weak ETag": (v) => send(v, { etag: `W/${etag}` }),
  "has three ETags in turn": (v) => send(v, { etag: `"${v.count % 3}"` }),
  "has two modification times in turn": (v) => send(v, { "last-modified": day(v.count % 2) }),
  "has a new ETag each time": (v) => send(v, { etag: `"${v.count}"` }),
  "has an ETag for each range": (v) => send(v, { etag: `"${v.request.headers.range}"` }),
  "accepts a URL once": once((v) => (v.content.length > 0 ? send(v) : whole(v))),
  "accepts a URL once and has no validator": once((v) => whole(v, 200, {})),
  "refuses a second connection with 403": (v) => (v.open > 0 ? refuse(v, 403) : send(v)),
  "refuses a second connection with 429": (v) => (v.open > 0 ? refuse(v, 429) : send(v)),
  "redirects 30 times": (v) => {
    const hops = Number(v.request.url?.slice(1)) || 0;
    return hops < 30 ? redirect(v, `${hops + 1}`) : send(v);
  },
  "redirects to an unencoded name": via(
    () => Buffer.from("../a b/é").toString("latin1"),
    (v) => (v.request.url?.toLowerCase() === "/a%20b/%c3%a9" ? send(v) : refuse(v, 404)),
  ),
  "redirects to a URL with a login": via(
    (v) => `http://me:p%40ss@${v.request.headers.host}/private`,
    (v) =>
      v.request.headers.authorization === `Basic ${btoa("me:p@ss")}` ? send(v) : refuse(v, 401),
  ),
  "redirects to a new path each time": via((v) => `/${v.count}/file`),
  "speaks HTTP/1.0": raw("HTTP/1.0 200 OK\r\n\r\n"),
  "ends lines with LF": raw("HTTP/1.0 200\nContent-Length: SIZE\n\n"),
  "sends early hints": raw("HTTP/1.1 103 Early Hints\r\n\r\nHTTP/1.0 200 OK\r\n\r\n"),
  "sends a header of 80 KB": withHeader(`X-Large: ${"a".repeat(80_000)}`),
  "folds a header": withHeader("X-Folded: a\r\n b"),
  "has a control character in a header": withHeader("Content-Type: a\x01b"),
  "has a space in a header's name": withHeader("X Name : a"),
  "repeats Content-Length": withHeader("Content-Length: SIZE"),
};

export function handlerOf(origin: Origin, content: Buffer) {
  let [count, open] = [0, 0];
  return (request: IncomingMessage, response: ServerResponse): void => {
    response.once("close", () => open--);
    origin({ request, response, content, count: count++, open: open++ });
  };
}
