// Tests the total and per-client connection limits, with real sockets from different loopback
// addresses.

import assert from "node:assert/strict";
import { once } from "node:events";
import { type AddressInfo, connect, type Socket } from "node:net";
import { type TestContext, test } from "node:test";
import { setImmediate } from "node:timers/promises";
import { createNodeEnv } from "@sampan/env/node";
import { overriding } from "../blobs/overriding.ts";
import { createHttpServer, type HttpServerOptions } from "./server.ts";

const stream = { write: () => undefined };
/** The response to `/busy` begins and never ends. */
const get = (path: string) => `GET ${path} HTTP/1.1\r\nHost: x\r\n\r\n`;
const refusedPost = "POST /refused HTTP/1.1\r\nHost: x\r\nContent-Length: 2\r\n\r\n";

class World {
  /** The server's clock, and its ends of the connections. */
  nowMs = 0;
  readonly accepted: Socket[] = [];
  replaced = 0;
  /** The addresses that the server sees for the next connections, in place of the real ones. */
  seenAs: string[] = [];
  readonly #port: number;
  readonly #sockets: Socket[] = [];

  constructor(port: number) {
    this.#port = port;
  }

  /**
   * Opens a connection from the address and leaves it open. Returns true if a request on it
   * succeeds.
   */
  async dial(localAddress: string, path = "/busy"): Promise<boolean> {
    const socket = connect({ port: this.#port, host: "127.0.0.1", localAddress });
    this.#sockets.push(socket);
    socket.on("error", () => undefined);
    return await this.ask(this.#sockets.length - 1, path);
  }

  /** Returns true if a request on the connection with this index succeeds. */
  ask(index: number, path = "/"): Promise<boolean> {
    return this.send(index, get(path));
  }

  /** Sends bytes that get no response, and waits until the server has read them. */
  async sendPart(index: number, text: string): Promise<void> {
    const read = () => this.accepted[index]?.bytesRead;
    const before = read();
    this.#sockets[index]?.write(text);
    while (read() === before) await setImmediate();
  }

  /** Returns true if a response arrives. */
  send(index: number, text: string): Promise<boolean> {
    this.nowMs += 1;
    const socket = this.#sockets[index];
    return new Promise((resolve) => {
      if (socket === undefined || socket.destroyed) return resolve(false);
      socket.once("data", () => resolve(true)).once("close", () => resolve(false));
      socket.write(text);
    });
  }

  destroy(): void {
    for (const socket of this.#sockets) socket.destroy();
  }

  /** Closes the oldest connection. */
  async hangUp(): Promise<void> {
    const socket = this.#sockets.shift();
    socket?.end();
    if (socket !== undefined) await once(socket.resume(), "close");
  }
}

async function start(context: TestContext, limits: Partial<HttpServerOptions>): Promise<World> {
  const real = createNodeEnv({ service: "test", log: { level: "error", format: "json", stream } });
  const clock = overriding(real.clock, { monotonic: (): number => world.nowMs });
  const metrics = overriding(real.metrics, {
    counter(name, options) {
      const counter = real.metrics.counter(name, options);
      if (name !== "sampan_http_connections_replaced_total") return counter;
      return overriding(counter, { add: (): void => void world.replaced++ });
    },
  });
  const env = { ...real, clock, metrics };
  const server = createHttpServer(
    env,
    {
      handle({ url }, response) {
        if (url === "/refused") response.statusCode = 503;
        if (url === "/busy") response.flushHeaders();
        else response.end();
      },
      isWorking: () => true,
    },
    { stallMs: 30_000, ...limits },
  );
  server.listen(0, "127.0.0.1");
  await once(server, "listening");
  const world: World = new World((server.address() as AddressInfo).port);
  server.prependListener("connection", (socket) => {
    world.accepted.push(socket);
    const value = world.seenAs.shift();
    if (value !== undefined) Object.defineProperty(socket, "remoteAddress", { value });
  });
  context.after(() => {
    world.destroy();
    server.closeAllConnections();
    server.close();
  });
  return world;
}

test("a client has so many busy connections, and others have theirs beside it", async (context) => {
  const world = await start(context, { connectionsPerAddressMax: 2 });
  assert.equal(await world.dial("127.0.0.2"), true);
  assert.equal(await world.dial("127.0.0.2"), true);
  assert.equal(await world.dial("127.0.0.2"), false);
  assert.equal(await world.dial("127.0.0.3"), true);
  await world.hangUp();
  assert.equal(await world.dial("127.0.0.2"), true);
  assert.equal(await world.dial("127.0.0.2"), false);
});

test("a trusted proxy stands for many clients", async (context) => {
  const proxy = { address: "127.0.0.2", bits: 32, family: "ipv4" } as const;
  const limits = { connectionsPerAddressMax: 1, connectionsMax: 3, trustedProxies: [proxy] };
  const world = await start(context, limits);
  for (let n = 0; n < 3; n += 1) assert.equal(await world.dial("127.0.0.2"), true);
  assert.equal(await world.dial("127.0.0.2"), false);
});

test("at the limit, a new connection replaces the one that has been idle for longest", async (context) => {
  const world = await start(context, { connectionsMax: 3 });
  for (const path of ["/busy", "/", "/"]) assert.equal(await world.dial("127.0.0.2", path), true);
  assert.equal(await world.ask(1), true);
  world.nowMs += 1_000;
  assert.equal(await world.dial("127.0.0.3"), true);
  assert.deepEqual([await world.ask(2), await world.ask(1)], [false, true]);
  world.nowMs += 1_000;
  assert.equal(await world.dial("127.0.0.3"), true);
  assert.equal(await world.dial("127.0.0.3"), false);
  assert.equal(world.replaced, 2);
});

test("a client at its own limit replaces only its own idle connections", async (context) => {
  const world = await start(context, { connectionsPerAddressMax: 1 });
  assert.equal(await world.dial("127.0.0.3", "/"), true);
  assert.equal(await world.dial("127.0.0.2", "/"), true);
  world.nowMs += 1_000;
  assert.equal(await world.dial("127.0.0.2"), true);
  assert.equal(await world.dial("127.0.0.2"), false);
  assert.deepEqual([await world.ask(0), await world.ask(1)], [true, false]);
});

test("a connection stays just after a response, and while a request arrives", async (context) => {
  const world = await start(context, { connectionsMax: 1 });
  assert.equal(await world.dial("127.0.0.2", "/"), true);
  assert.equal(await world.dial("127.0.0.3"), false);
  await world.sendPart(0, "GET / HT");
  world.nowMs += 5_000;
  assert.equal(await world.dial("127.0.0.3"), false);
  assert.equal(await world.send(0, "TP/1.1\r\nHost: x\r\n\r\n"), true);
  assert.equal(world.replaced, 0);
});

test("a connection whose write was refused is replaced at once", async (context) => {
  const world = await start(context, { connectionsMax: 1 });
  assert.equal(await world.dial("127.0.0.2", "/refused"), true);
  assert.equal(await world.dial("127.0.0.3"), false);
  assert.equal(await world.send(0, refusedPost), true);
  await world.sendPart(0, "{}");
  assert.equal(await world.dial("127.0.0.3"), true);
  assert.equal(await world.ask(0), false);
});

test("a client cannot replace the connections of a proxy in its network", async (context) => {
  const proxy = { address: "2001:db8::1", bits: 128, family: "ipv6" } as const;
  const world = await start(context, { connectionsPerAddressMax: 1, trustedProxies: [proxy] });
  world.seenAs = [proxy.address, "2001:db8::2", "2001:db8::2"];
  assert.equal(await world.dial("127.0.0.2", "/"), true);
  assert.equal(await world.dial("127.0.0.2"), true);
  world.nowMs += 5_000;
  assert.equal(await world.dial("127.0.0.2"), false);
  assert.equal(await world.ask(0), true);
});
