// Relays on loopback that put PostgreSQL and S3 at a distance: they delay and count each request.

import { once } from "node:events";
import { Agent, createServer as createHttpServer, type IncomingMessage, request } from "node:http";
import { type AddressInfo, connect, createServer, type Server, type Socket } from "node:net";

export interface Relay {
  readonly port: number;
  /** The requests so far, by kind. */
  readonly counts: ReadonlyMap<string, number>;
  /** Added to each request. */
  delayMs: number;
  close(): void;
}

export interface S3Relay extends Relay {
  /** The paths of the blobs that were written through the relay and not deleted. */
  readonly objects: ReadonlySet<string>;
}

/** The kind of request by which each registry looks for copies of its installation every 10 s. */
export const claimsCheck = "ListObjects of claims";

const host = "127.0.0.1";
/** The message of the simple query protocol, which is one round trip. */
const queryType = "Q".charCodeAt(0);

/** Reads only connections without TLS. The login of a new connection is delayed, but not counted. */
export async function startSqlRelay(serverPort: number, delayMs: number): Promise<Relay> {
  const counts = new Map<string, number>();
  const server = createServer({ noDelay: true }, (client) => {
    const database = connect({ host, port: serverPort, noDelay: true });
    const read = createQueryReader((sql) => add(counts, sqlKind(sql)));
    let sent: Promise<unknown> = Promise.resolve();
    client.on("data", (bytes: Buffer) => {
      read(bytes);
      sent = Promise.all([sent, delay(relay.delayMs)]).then(() => database.write(bytes));
    });
    client.on("error", () => undefined).on("close", () => void sent.then(() => database.end()));
    database.on("error", () => client.destroy()).pipe(client);
  });
  const relay: Relay = { ...(await listen(server)), counts, delayMs };
  return relay;
}

/** Returns a function that takes a client's bytes, in pieces of any size. */
export function createQueryReader(onQuery: (sql: string) => void): (bytes: Buffer) => void {
  let unread: Buffer = Buffer.alloc(0);
  return (bytes) => {
    unread = unread.length === 0 ? bytes : Buffer.concat([unread, bytes]);
    while (unread.length >= 5) {
      // The first messages of a connection have no type, and start with the high byte of their length.
      const start = unread[0] === 0 ? 0 : 1;
      const end = start + unread.readUInt32BE(start);
      if (unread.length < end) return;
      if (unread[0] === queryType) onQuery(unread.toString("latin1", 5, end - 1));
      unread = unread.subarray(end);
    }
  };
}

/** Names the functions and tables of the store's schema that a request uses. */
export function sqlKind(sql: string): string {
  // The guard against a standby calls its function only there.
  const statements = sql.split(";").filter((each) => !each.endsWith("WHERE pg_is_in_recovery()"));
  const names = new Set(Array.from(statements.join().matchAll(/"\.(\w+)/g), ([, name]) => name));
  return [...names].join(" + ") || "other";
}

/** Passes the `Host` header on, so that signatures stay valid. */
export async function startS3Relay(serverPort: number, delayMs: number): Promise<S3Relay> {
  const counts = new Map<string, number>();
  const objects = new Set<string>();
  const agent = new Agent({ keepAlive: true });
  const server = createHttpServer({ keepAliveTimeout: 0 }, async (incoming, outgoing) => {
    const { method, url: path = "", headers } = incoming;
    const url = new URL(path, `http://${host}`);
    const kind = s3Kind(incoming, url);
    add(counts, kind);
    await delay(relay.delayMs);
    let keys = "";
    if (kind === "DeleteObjects") incoming.on("data", (part: Buffer) => (keys += part));
    const sent = request({ host, port: serverPort, method, path, headers, agent }, (response) => {
      const { statusCode = 502 } = response;
      if (statusCode < 300) trackObjects(objects, kind, decodeURIComponent(url.pathname), keys);
      response.on("error", () => outgoing.destroy());
      response.pipe(outgoing.writeHead(statusCode, response.headers));
    });
    sent.on("error", () => outgoing.destroy());
    incoming.on("error", () => sent.destroy()).pipe(sent);
  });
  server.on("close", () => agent.destroy());
  const relay: S3Relay = { ...(await listen(server)), counts, objects, delayMs };
  return relay;
}

/** Returns the operation's name in the S3 API. The bucket is the first part of the path. */
function s3Kind({ method, headers }: IncomingMessage, { pathname, searchParams }: URL): string {
  const isBucket = !/^\/[^/]+\/./.test(pathname);
  const isPart = searchParams.has("uploadId");
  const isCopy = "x-amz-copy-source" in headers;
  switch (method) {
    case "HEAD":
      return isBucket ? "HeadBucket" : "HeadObject";
    case "GET":
      if (searchParams.get("prefix")?.endsWith("claims/")) return claimsCheck;
      if (searchParams.has("uploads")) return "ListMultipartUploads";
      return isPart ? "ListParts" : isBucket ? "ListObjects" : "GetObject";
    case "PUT":
      if (isPart) return isCopy ? "UploadPartCopy" : "UploadPart";
      return isCopy ? "CopyObject" : "PutObject";
    case "POST":
      if (searchParams.has("delete")) return "DeleteObjects";
      return isPart ? "CompleteMultipartUpload" : "CreateMultipartUpload";
    default:
      return isPart ? "AbortMultipartUpload" : "DeleteObject";
  }
}

function trackObjects(objects: Set<string>, kind: string, path: string, body: string): void {
  if (/\/sampan\.(?:journal|epochs)\//.test(path)) return;
  if (["PutObject", "CopyObject", "CompleteMultipartUpload"].includes(kind)) objects.add(path);
  if (kind === "DeleteObject") objects.delete(path);
  for (const [, key] of body.matchAll(/<Key>(.*?)<\/Key>/g)) {
    objects.delete(`${path.replace(/\/$/, "")}/${key}`);
  }
}

async function listen(server: Server): Promise<Pick<Relay, "port" | "close">> {
  const sockets = new Set<Socket>();
  server.on("connection", (socket: Socket) => {
    sockets.add(socket.on("close", () => sockets.delete(socket)));
  });
  await once(server.listen(0, host), "listening");
  return {
    port: (server.address() as AddressInfo).port,
    close() {
      server.close();
      for (const socket of sockets) socket.destroy();
    },
  };
}

function add(counts: Map<string, number>, kind: string): void {
  counts.set(kind, (counts.get(kind) ?? 0) + 1);
}

/** A timer of 0 ms would take 1 ms. */
function delay(ms: number): Promise<void> | null {
  return ms === 0 ? null : new Promise((resolve) => setTimeout(resolve, ms));
}
