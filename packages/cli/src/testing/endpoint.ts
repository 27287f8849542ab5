// A server that passes for a remote registry, a scanner and a preheat instance.

import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import type { TestContext } from "node:test";
import { reportMediaTypes } from "@sampan/registry/schema";

/** Returns its host and port. */
export async function startEndpoint(context: TestContext): Promise<string> {
  const capabilities = [{ consumes_mime_types: [], produces_mime_types: reportMediaTypes }];
  const metadata = { scanner: { name: "Example", vendor: "Acme", version: "2.0" }, capabilities };
  const server = createServer((_, response) => response.end(JSON.stringify(metadata)));
  await once(server.listen(0, "127.0.0.1"), "listening");
  context.after(() => server.close());
  return `127.0.0.1:${(server.address() as AddressInfo).port}`;
}
