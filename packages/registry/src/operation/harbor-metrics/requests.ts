// The request metrics of Harbor's core service.

import type { IncomingMessage, ServerResponse } from "node:http";
import type { Env } from "@sampan/env";
import { pathOf } from "../../base/index.ts";

export interface RequestMetrics {
  observe(request: IncomingMessage, response: ServerResponse): void;
  /** Names the operation of the management API that a request has reached. */
  onRoute(request: IncomingMessage, operation: string): void;
}

const distributionOperations = [
  [/\/manifests\/[^/]+$/, "v2_manifest"],
  [/\/blobs\/uploads(?:\/[^/]*)?$/, "v2_blob_upload"],
  [/\/blobs\/[^/]+$/, "v2_blob"],
  [/\/referrers\/[^/]+$/, "v2_referrers"],
  [/\/tags\/list$/, "v2_tags"],
  [/^\/v2\/_catalog$/, "v2_catalog"],
] as const;

const clientClosedStatus = 499;

export function createRequestMetrics({ clock, metrics }: Env): RequestMetrics {
  const inFlight = metrics.gauge("harbor_core_http_inflight_requests", {
    help: "Requests in progress.",
  });
  const total = metrics.counter("harbor_core_http_request_total", {
    help: "Finished requests.",
    labels: ["method", "code", "operation"],
  });
  const duration = metrics.summary("harbor_core_http_request_duration_seconds", {
    help: "Duration of requests.",
    labels: ["method", "operation"],
  });
  const routed = new WeakMap<IncomingMessage, string>();
  let open = 0;
  return {
    onRoute(request, operation) {
      routed.set(request, operation.charAt(0).toUpperCase() + operation.slice(1));
    },
    observe(request, response) {
      const startMs = clock.monotonic();
      inFlight.set(++open);
      response.once("close", () => {
        inFlight.set(--open);
        const operation = routed.get(request) ?? operationOf(pathOf(request));
        const labels = { method: request.method ?? "", operation };
        const code = String(response.headersSent ? response.statusCode : clientClosedStatus);
        total.add(1, { ...labels, code });
        duration.observe((clock.monotonic() - startMs) / 1_000, labels);
      });
    },
  };
}

function operationOf(path: string): string {
  if (!path.startsWith("/v2/")) return "unknown";
  return distributionOperations.find(([pattern]) => pattern.test(path))?.[1] ?? "v2_others";
}
