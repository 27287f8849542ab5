// Sends a request to a registry's HTTP handler, over an in-memory connection.

import { type IncomingMessage, request } from "node:http";
import { buffer } from "node:stream/consumers";
import { connectTo } from "@sampan/p2p/agent/testing";
import type { Registry } from "@sampan/registry";
import type { Answer } from "./registry-client.ts";

/** `path` follows `/api/v2.0/`. The first request builds the router. */
export function sendToApi(
  registry: Registry,
  method: string,
  path: string,
  json?: object,
): Promise<Answer> {
  return sendOverHttp(registry, method, `/api/v2.0/${path}`, json);
}

export async function sendOverHttp(
  registry: Registry,
  method: string,
  path: string,
  json?: object,
): Promise<Answer> {
  await registry.ready();
  const headers = { "content-type": "application/json" };
  const options = { ...connectTo(registry), method, headers };
  const response = await new Promise<IncomingMessage>((resolve, reject) => {
    const sent = request(`http://localhost${path}`, options, resolve);
    sent.on("error", reject).end(JSON.stringify(json));
  });
  return {
    status: response.statusCode ?? 0,
    header: (name) => response.headers[name]?.toString() ?? null,
    body: await buffer(response),
  };
}
