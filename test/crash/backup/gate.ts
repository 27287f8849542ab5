// A proxy between a backup command and the registry. It holds back the command's blob reads, so
// that a fault hits the middle of a backup however fast or slow the machine is.

import { once } from "node:events";
import { Agent, createServer, type IncomingMessage, request, type ServerResponse } from "node:http";
import type { AddressInfo } from "node:net";
import { pipeline } from "node:stream";

export interface Gate {
  readonly origin: string;
  /** The digests of the blobs that were requested. */
  readonly requested: ReadonlySet<string>;
  /** True while a read is held back. The backup's point in time is fixed by then. */
  isHolding(): boolean;
  /** The path of the backup's hold, once a blob was requested. */
  holdPath(): string;
  /** Lets the held reads and all later ones pass. */
  open(): void;
  close(): void;
}

const blobPath = /^(.*\/backups\/[^/]+)\/blobs\/([^/?]+)/;

/** The first `passing` blob reads are not held back. */
export async function startGate(registryOrigin: string, passing: number): Promise<Gate> {
  const agent = new Agent({ keepAlive: false });
  const requested = new Set<string>();
  const held: (() => void)[] = [];
  let left = passing;
  let holdPath = "";

  function forward(incoming: IncomingMessage, outgoing: ServerResponse): void {
    const { method, headers, url = "/" } = incoming;
    const upstream = request(registryOrigin, { agent, method, headers, path: url }, (response) => {
      outgoing.writeHead(response.statusCode ?? 502, response.headers);
      pipeline(response, outgoing, () => {});
    });
    upstream.on("error", () => outgoing.destroy());
    outgoing.on("close", () => upstream.destroy());
    incoming.pipe(upstream);
  }

  const server = createServer((incoming, outgoing) => {
    const [, hold = "", digest] = blobPath.exec(incoming.url ?? "") ?? [];
    if (digest === undefined) return forward(incoming, outgoing);
    holdPath = hold;
    requested.add(decodeURIComponent(digest));
    left -= 1;
    if (left >= 0) return forward(incoming, outgoing);
    held.push(() => {
      if (!outgoing.destroyed) forward(incoming, outgoing);
    });
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  return {
    origin: `http://127.0.0.1:${(server.address() as AddressInfo).port}`,
    requested,
    isHolding: () => held.length > 0,
    holdPath: () => holdPath,
    open: () => {
      left = Number.POSITIVE_INFINITY;
      for (const resume of held.splice(0)) resume();
    },
    close: () => {
      server.close();
      server.closeAllConnections();
    },
  };
}
