// Gives each HTTP request to a registry or an agent a span, which ends with its response.

import type { IncomingMessage, ServerResponse } from "node:http";
import type { Env } from "@sampan/env";
import { pathOf } from "@sampan/registry/http/target";

type Handle = (request: IncomingMessage, response: ServerResponse, expects?: boolean) => void;

const untracedPaths = ["/healthz", "/livez", "/readyz", "/metrics"];
const pathCharsMax = 512;

/** Returns `handle` itself if tracing is off. */
export function traceRequests({ tracer }: Env, handle: Handle): Handle {
  if (tracer === undefined) return handle;
  return (request, response, expectsContinue) => {
    // The query is left out, because it may hold a login code or a file's signed URL.
    const path = pathOf(request).slice(0, pathCharsMax);
    if (untracedPaths.includes(path)) return handle(request, response, expectsContinue);
    const { headers, method = "" } = request;
    const parent = headers["traceparent"]?.toString() ?? null;
    const attributes = { "http.request.method": method, "url.path": path };
    const span = tracer.startServer(`${method} ${routeOf(path)}`, parent, attributes);
    response.once("close", () => {
      const { headersSent, statusCode, writableFinished } = response;
      if (headersSent) span.set({ "http.response.status_code": statusCode });
      if (!writableFinished) span.end("aborted");
      else span.end(statusCode >= 500 ? `${statusCode}` : undefined);
    });
    span.run(() => handle(request, response, expectsContinue));
  };
}

/** Collectors group spans by name, so there must be few names. */
function routeOf(path: string): string {
  const [, kind] =
    /^\/v2\/.+\/(blobs\/uploads|blobs|manifests|referrers|tags)\/[^/]*$/.exec(path) ?? [];
  if (kind !== undefined) return `/v2/{name}/${kind}`;
  return ["/service/token", "/api/v2.0", "/v2"].find((start) => path.startsWith(start)) ?? "/";
}
