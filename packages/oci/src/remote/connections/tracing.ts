// Gives an outbound HTTP request a span, which ends with the response's headers.

import { inSpan, type Tracer } from "@sampan/env";

interface TracedRequest {
  readonly method: string;
  readonly url: URL;
  readonly headers: Readonly<Record<string, string>>;
}

export function traceSend<Request extends TracedRequest, Response extends { status: number }>(
  tracer: Tracer | undefined,
  send: (request: Request) => Promise<Response>,
): (request: Request) => Promise<Response> {
  if (tracer === undefined) return send;
  return (request) => {
    const { headers, method, url } = request;
    const span = tracer.startClient(method, {
      "http.request.method": method,
      "server.address": url.hostname,
      // The path of a webhook, a file or a redirect may be a secret.
      ...(registryPath.test(url.pathname) && { "url.path": url.pathname }),
    });
    if (span === null) return send(request);
    return inSpan(span, async () => {
      const { traceparent } = span;
      const response = await send({ ...request, headers: { traceparent, ...headers } });
      span.set({ "http.response.status_code": response.status });
      return response;
    });
  };
}

const registryPath = /^\/v2\/[a-z0-9._/-]+\/(?:blobs\/sha\d+:|manifests\/)[\w.:-]+$/;
