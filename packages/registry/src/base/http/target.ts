// Parses the request target (RFC 9112, section 3.2). All of the registry's APIs get the path here.
// It also has the limits on a request's head, which an agent's mirror shares.

import type { IncomingMessage, ServerResponse } from "node:http";

const absoluteForm = /^https?:\/\/([^/?#]*)(.*)$/is;

/** The target and all headers, without the value of `Range`. The messages between P2P nodes rely on it. */
const othersBytesMax = 16 * 1024;
/** The `maxHeaderSize` of a server that calls `refuseLargeHead`. It has room for podman's 1,024 ranges. */
export const headBytesMax = othersBytesMax + 32 * 1024;

/** Returns true if it has answered the request with 431. Hot path. */
export function refuseLargeHead(request: IncomingMessage, response: ServerResponse): boolean {
  const { headers, rawHeaders, url = "" } = request;
  let bytes = url.length - (headers.range?.length ?? 0);
  for (const text of rawHeaders) bytes += text.length;
  if (bytes <= othersBytesMax) return false;
  response.writeHead(431, { "content-length": 0, connection: "close" }).end();
  return true;
}

/**
 * Converts an absolute-form target, which every server must accept, to origin form. Its host
 * replaces the `Host` header (section 3.2.2). Any other target is left unchanged.
 */
export function takeOriginForm(request: IncomingMessage): void {
  const { url } = request;
  if (url === undefined || url.startsWith("/")) return;
  const [, host, rest] = absoluteForm.exec(url) ?? [];
  if (host === undefined || rest === undefined) return;
  request.url = rest.startsWith("/") ? rest : `/${rest}`;
  request.headers.host = host;
}

/** Returns the path without the query. */
export function pathOf(request: IncomingMessage): string {
  const url = request.url ?? "/";
  const mark = url.indexOf("?");
  return mark === -1 ? url : url.slice(0, mark);
}
