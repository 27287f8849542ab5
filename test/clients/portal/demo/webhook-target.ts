// A loopback server that records the webhooks that it receives.

import { once } from "node:events";
import { createServer, type IncomingHttpHeaders } from "node:http";
import type { AddressInfo } from "node:net";
import { text } from "node:stream/consumers";

export interface ReceivedWebhook {
  readonly path: string;
  readonly headers: IncomingHttpHeaders;
  readonly body: string;
}

export interface WebhookTarget {
  /** The path `/down` answers 503, and every other path 200. */
  readonly url: string;
  readonly received: readonly ReceivedWebhook[];
  stop(): Promise<void>;
}

const receivedMax = 1_000;

export async function startWebhookTarget(): Promise<WebhookTarget> {
  const received: ReceivedWebhook[] = [];
  const server = createServer(async (request, response) => {
    const { url: path = "", headers } = request;
    received.push({ path, headers, body: await text(request).catch(() => "") });
    if (received.length > receivedMax) received.shift();
    response.writeHead(path === "/down" ? 503 : 200, { connection: "close" }).end();
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  return {
    url: `http://127.0.0.1:${(server.address() as AddressInfo).port}`,
    received,
    stop: async () => void (await once(server.close(), "close")),
  };
}
