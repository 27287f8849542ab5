import { deepEqual, equal } from "node:assert/strict";
import { once } from "node:events";
import { mkdtemp, rm } from "node:fs/promises";
import { type AddressInfo, connect, createServer, type Socket } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { type TestContext, test } from "node:test";
import { handleOf, receiveSockets, sendSockets } from "./pass-sockets.ts";

const never = new AbortController().signal;

/** Returns both ends of a Unix connection, from which nothing reads. */
async function connection(context: TestContext): Promise<readonly [Socket, Socket]> {
  const folder = await mkdtemp(join(tmpdir(), "sampan-sockets-"));
  const server = createServer({ pauseOnConnect: true }).listen(join(folder, "socket"));
  const near = connect(join(folder, "socket")).pause();
  const [[far]] = await Promise.all([once(server, "connection"), once(near, "connect")]);
  server.close();
  context.after(async () => {
    for (const socket of [near, far]) socket.destroy();
    await rm(folder, { recursive: true });
  });
  return [near, far];
}

test("passed sockets stay open, and their connections wait for the next server", async (context) => {
  const [near, far] = await connection(context);
  const old = [0, 1].map(() => createServer((socket) => socket.end("old")).listen(0, "127.0.0.1"));
  await Promise.all(old.map((server) => once(server, "listening")));
  const ports = old.map((server) => (server.address() as AddressInfo).port);
  const descriptors = old.map((server) => handleOf(server).fd);
  const [isSent, handles] = await Promise.all([
    sendSockets(handleOf(far).fd, descriptors),
    receiveSockets(handleOf(near).fd, never),
  ]);
  equal(isSent, true);
  const ask = (port: number) => connect(port, "127.0.0.1");
  deepEqual(await Promise.all(ports.map((port) => text(ask(port)))), ["old", "old"]);

  await Promise.all(old.map((server) => once(server.close(), "close")));
  const waiting = ports.map(ask);
  await Promise.all(waiting.map((socket) => once(socket, "connect")));
  for (const [at, handle] of handles.entries()) {
    const server = createServer((socket) => socket.end(`new ${at}`)).listen(handle);
    context.after(() => void server.close());
  }
  deepEqual(await Promise.all(waiting.map((socket) => text(socket))), ["new 0", "new 1"]);
});

test("a connection that ends passes no sockets", async (context) => {
  const [near, far] = await connection(context);
  far.destroy();
  deepEqual(await receiveSockets(handleOf(near).fd, never), []);
});
