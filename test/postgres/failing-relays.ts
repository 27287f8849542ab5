// Relays in front of PostgreSQL and S3 that name each call, and fail the ones that a test chooses.

import { once } from "node:events";
import { createServer as createHttpServer, request } from "node:http";
import { type AddressInfo, connect, createServer, type Server } from "node:net";
import type { TestContext } from "node:test";

export const incidents = ["start", "reconnection", "failover"] as const;
export type Incident = (typeof incidents)[number];

/** A refused call has no effect, and returns a temporary error. An unanswered one takes effect. */
export const faults = ["refused", "unanswered"] as const;
export type Fault = (typeof faults)[number];

/** On a slow machine, the background loops could add calls to a search without end. */
export const callsMax = 250;

/** A call has several kinds if it is a batch. Returns null to let it pass. */
export type Choose = (kinds: readonly string[]) => Fault | null;

const host = "127.0.0.1";

/** Returns the relay's port. Clients must not ask for TLS. */
export function relayPostgres(t: TestContext, port: number, choose: Choose): Promise<number> {
  const relay = createServer({ noDelay: true }, (client) => {
    const server = connect({ port, host, noDelay: true });
    let pending = Buffer.alloc(0);
    // Only the first message has no byte for its type.
    let typeBytes = 0;
    let fault: Fault | null = null;
    function forward(message: Buffer): void {
      const isQuery = message.toString("latin1", 0, typeBytes) === "Q";
      if (typeBytes === 0) fault = choose(["log in"]);
      else if (isQuery)
        fault = choose(kindsOfSql(message.toString("latin1", 5, message.length - 1)));
      typeBytes = 1;
      if (fault !== "refused") server.write(message);
      else if (isQuery) server.write(cancelledQuery());
      else client.destroy();
    }
    client.on("data", (bytes: Buffer) => {
      pending = Buffer.concat([pending, bytes]);
      while (pending.length >= typeBytes + 4) {
        const end = typeBytes + pending.readUInt32BE(typeBytes);
        if (pending.length < end) return;
        forward(pending.subarray(0, end));
        pending = pending.subarray(end);
      }
    });
    server.on("data", (bytes) => (fault === "unanswered" ? client.destroy() : client.write(bytes)));
    for (const socket of [client, server]) {
      socket.on("error", () => undefined);
      socket.on("close", () => (socket === client ? server : client).destroy());
    }
  });
  return listen(t, relay);
}

function cancelledQuery(): Buffer {
  const message = Buffer.from("Q....SELECT pg_cancel_backend(pg_backend_pid()), pg_sleep(5)\0");
  message.writeUInt32BE(message.length - 1, 1);
  return message;
}

/** Reads and commits are told apart by the prefixes of their keys, and other statements by their text. */
function kindsOfSql(sql: string): string[] {
  const verb = sql.includes(".commit(") ? "commit" : "read";
  const prefixes = [...sql.matchAll(/\\x(5356[0-9a-f]{4}|53[0-9a-f]{2})/g)].map(
    ([, key]) => `${verb} ${key}`,
  );
  if (prefixes.length > 0) return [...new Set(prefixes)];
  const last = sql.slice(sql.lastIndexOf(";") + 1);
  return [
    last
      .replace(/(\d|\s|'[^']*')+/g, " ")
      .trim()
      .slice(0, 60),
  ];
}

/** Returns the relay's port. */
export function relayS3(t: TestContext, port: number, choose: Choose): Promise<number> {
  const relay = createHttpServer((incoming, response) => {
    const { method, url: path = "", headers } = incoming;
    const fault = choose([
      `${method} ${decodeURIComponent(path).replace(/[\w-]*\d[\w-]*|\b[a-f]{2}\b/g, "*")}`,
    ]);
    if (fault === "refused") {
      incoming.resume().on("end", () => {
        response.writeHead(503).end("<Error><Code>SlowDown</Code></Error>");
      });
      return;
    }
    const outgoing = request({ host, port, method, path, headers, agent: false }, (answer) => {
      if (fault === "unanswered") response.destroy();
      else answer.pipe(response.writeHead(answer.statusCode ?? 502, answer.headers));
    });
    response.on("close", () => outgoing.destroy());
    incoming.pipe(outgoing.on("error", () => response.destroy()));
  });
  return listen(t, relay);
}

async function listen(t: TestContext, server: Server): Promise<number> {
  await once(server.listen(0, host), "listening");
  t.after(() => void server.close());
  return (server.address() as AddressInfo).port;
}
