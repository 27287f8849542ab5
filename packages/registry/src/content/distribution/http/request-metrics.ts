// The request metrics of /v2/. Label sets are cached, one per route and status. Hot path.

import type { Labels, Metrics } from "@sampan/env";
import type { RequestTotals } from "../../../base/index.ts";
import type { Reply } from "../reply.ts";

export interface RequestMetrics {
  /** Records a response that was sent completely or abandoned. */
  answered(path: string, method: string, status: number, ms: number): void;
  sent(reply: Reply): void;
}

interface RouteLabels {
  readonly labels: Labels;
  readonly byStatus: Map<number, Labels>;
}

/** Seconds. */
const buckets = [0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 10, 60];

export function createRequestMetrics(metrics: Metrics, totals?: RequestTotals): RequestMetrics {
  const requests = metrics.counter("sampan_registry_requests_total", {
    help: "Requests to /v2/. Status 499 means that the client disconnected.",
    labels: ["path", "method", "status"],
  });
  const seconds = metrics.histogram("sampan_registry_request_seconds", {
    help: "Duration of requests to /v2/, from the request headers to the end of the response.",
    labels: ["path", "method"],
    buckets,
  });
  const sentBytes = metrics.counter("sampan_registry_sent_bytes_total", {
    help: "Bytes of blobs and manifests sent to clients.",
  });
  /** By path, then by method. A joined key would have to be built and hashed for each request. */
  const routes = new Map<string, Map<string, RouteLabels>>();

  function routeOf(path: string, method: string): RouteLabels {
    const known = routes.get(path)?.get(method);
    if (known !== undefined) return known;
    const route: RouteLabels = { labels: { path, method }, byStatus: new Map() };
    routes.set(path, new Map(routes.get(path)).set(method, route));
    return route;
  }

  return {
    answered(path, method, status, ms) {
      const { labels, byStatus } = routeOf(path, method);
      if (!byStatus.has(status)) byStatus.set(status, { path, method, status: String(status) });
      requests.add(1, byStatus.get(status));
      seconds.observe(ms / 1000, labels);
    },
    sent({ body }) {
      if (body === null) return;
      let bytes: number;
      if (body.type === "bytes") bytes = body.bytes.byteLength;
      else bytes = body.type === "file" ? body.end - body.start : body.bytes;
      sentBytes.add(bytes);
      if (totals) totals.counts.sentBytes += bytes;
    },
  };
}
