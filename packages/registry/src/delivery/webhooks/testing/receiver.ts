// A server on loopback that records webhook requests. For tests.

import { once } from "node:events";
import { createServer, type IncomingHttpHeaders, type ServerResponse } from "node:http";
import type { AddressInfo } from "node:net";
import { text } from "node:stream/consumers";

export interface Received {
  readonly path: string;
  readonly headers: IncomingHttpHeaders;
  readonly body: string;
}

export async function startReceiver(
  t: { after(close: () => void): void },
  answer: (response: ServerResponse, request: Received) => void = (response) => response.end(),
) {
  const received: Received[] = [];
  const server = createServer(async (incoming, response) => {
    const body = await text(incoming).catch(() => null);
    if (body === null) return;
    const request = { path: incoming.url ?? "", headers: incoming.headers, body };
    received.push(request);
    answer(response, request);
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  t.after(() => {
    server.close();
    server.closeAllConnections();
  });
  const { port } = server.address() as AddressInfo;
  const payloads = () => received.map(({ body }) => JSON.parse(body));
  return { server, port, url: `http://127.0.0.1:${port}`, received, payloads };
}
