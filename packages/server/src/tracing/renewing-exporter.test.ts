// The real gRPC exporter, against a collector that records stream IDs.

import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer } from "node:http2";
import type { AddressInfo } from "node:net";
import { test } from "node:test";
import { ExportResultCode } from "@opentelemetry/core";
import { OTLPTraceExporter } from "@opentelemetry/exporter-trace-otlp-grpc";
import { renewingExporter } from "./renewing-exporter.ts";

test("exports move to a new connection at the limit, and none fails", async (context) => {
  const ids: (number | undefined)[] = [];
  const collector = createServer((request, response) => {
    ids.push(request.stream.id);
    response.setHeader("content-type", "application/grpc");
    response.addTrailers({ "grpc-status": "0" });
    request.resume().on("end", () => response.end(Buffer.alloc(5)));
  });
  await once(collector.listen(0, "127.0.0.1"), "listening");
  const url = `http://127.0.0.1:${(collector.address() as AddressInfo).port}`;
  const exporter = renewingExporter(() => new OTLPTraceExporter({ url }), 2);
  context.after(async () => {
    await exporter.shutdown();
    collector.close();
  });
  for (let count = 0; count < 5; count++) {
    const result = await new Promise((resolve) => exporter.export([], resolve));
    assert.deepEqual(result, { code: ExportResultCode.SUCCESS });
  }
  assert.deepEqual(ids, [1, 3, 1, 3, 1]);
});
