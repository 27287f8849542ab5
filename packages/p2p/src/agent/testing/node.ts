// An in-process agent for tests, with its mirror on a free loopback port.

import { createServer, type IncomingHttpHeaders, type RequestOptions, request } from "node:http";
import type { AddressInfo } from "node:net";
import type { TestContext } from "node:test";
import { createNodeEnv } from "@sampan/env/node";
import { createKeys } from "../../exchange/testing/keys.ts";
import { createMemoryFileSource, type FileSource } from "../../files/index.ts";
import { createMemoryPieces } from "../../pieces/index.ts";
import type { Source } from "../../source/index.ts";
import { createMemoryNetwork } from "../../wire/index.ts";
import { type AgentSettings, MiB, runAgent } from "./parts.ts";

/** Starts an agent without a supernode. */
export async function startAgent(
  context: TestContext,
  source: Source,
  files: FileSource = createMemoryFileSource(),
  settings: Partial<AgentSettings> = {},
): Promise<{ url: string }> {
  const stream = { write: () => undefined };
  const env = createNodeEnv({ service: "agent", log: { level: "error", format: "json", stream } });
  const cluster = { network: createMemoryNetwork(env), keys: createKeys(), files, source };
  const store = createMemoryPieces(env, { bytesMax: 64 * MiB });
  const { agent, stop } = runAgent(env, cluster, {
    name: "agent",
    supernodes: [],
    store,
    ...settings,
  });
  const server = createServer(agent.handle);
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
  context.after(async () => {
    server.closeAllConnections();
    server.close();
    await stop();
  });
  const { port } = server.address() as AddressInfo;
  return { url: `http://127.0.0.1:${port}` };
}

export interface Got {
  readonly status: number;
  readonly headers: IncomingHttpHeaders;
  readonly body: Buffer;
}

/** Sends a request as a container runtime would. Rejects if the response is cut short. */
export function get(url: string, options: RequestOptions = {}): Promise<Got> {
  return new Promise((resolve, reject) => {
    const asking = request(url, { agent: false, ...options }, (response) => {
      const chunks: Buffer[] = [];
      response.on("data", (chunk: Buffer) => chunks.push(chunk));
      response.on("error", reject);
      response.on("end", () => {
        const { headers, statusCode: status = 0 } = response;
        resolve({ status, headers, body: Buffer.concat(chunks) });
      });
    });
    asking.on("error", reject).end();
  });
}
