// An HTTP server on a free port that returns scripted responses and records the requests.

import { createServer, type IncomingHttpHeaders } from "node:http";
import type { AddressInfo } from "node:net";
import type { TestContext } from "node:test";

export interface Asked {
  readonly method: string;
  readonly path: string;
  readonly headers: IncomingHttpHeaders;
  readonly body: string;
}

export interface Scripted {
  readonly status: number;
  readonly body: string;
  readonly headers?: Readonly<Record<string, string>>;
}

export interface ScriptedServer {
  readonly url: string;
  readonly asked: Asked[];
}

export async function startScriptedServer(
  context: TestContext,
  script: (asked: Asked) => Scripted,
): Promise<ScriptedServer> {
  const asked: Asked[] = [];
  const server = createServer(async (request, response) => {
    const chunks: Buffer[] = [];
    try {
      for await (const chunk of request) chunks.push(chunk);
    } catch {
      // The client gave up before the end of its body.
      return;
    }
    const { headers, method = "", url: path = "" } = request;
    const seen = { method, path, headers, body: Buffer.concat(chunks).toString() };
    asked.push(seen);
    const answer = script(seen);
    response.writeHead(answer.status, { connection: "close", ...answer.headers }).end(answer.body);
  });
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
  context.after(() => server.close());
  const { port } = server.address() as AddressInfo;
  return { url: `http://127.0.0.1:${port}`, asked };
}
