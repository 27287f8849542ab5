// Tests the total and per-client connection limits, with real sockets from different loopback
// addresses.

import assert from "node:assert/strict";
import { once } from "node:events";
import { type AddressInfo, connect, type Socket } from "node:net";
import { type TestContext, test } from "node:test";
import { createNodeEnv } from "@sampan/env/node";
import { createHttpServer, type HttpServerOptions } from "./server.ts";

const stream = { write: () => undefined };
/** The response to `/busy` begins and never ends. */
const get = (path: string) => `GET ${path} HTTP/1.1\r\nHost: x\r\n\r\n`;

class World {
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
    const socket = this.#sockets[index];
    return new Promise((resolve) => {
      if (socket === undefined || socket.destroyed) return resolve(false);
      socket.once("data", () => resolve(true)).once("close", () => resolve(false));
      socket.write(get(path));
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
  const env = createNodeEnv({ service: "test", log: { level: "error", format: "json", stream } });
  const server = createHttpServer(
    env,
    {
      handle: ({ url }, response) => (url === "/busy" ? response.flushHeaders() : response.end()),
      isWorking: () => true,
    },
    { stallMs: 30_000, ...limits },
  );
  server.listen(0, "127.0.0.1");
  await once(server, "listening");
  const world = new World((server.address() as AddressInfo).port);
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
  assert.equal(await world.dial("127.0.0.3"), true);
  assert.deepEqual([await world.ask(2), await world.ask(1)], [false, true]);
  assert.equal(await world.dial("127.0.0.3"), true);
  assert.equal(await world.dial("127.0.0.3"), false);
});

test("a client at its own limit replaces only its own idle connections", async (context) => {
  const world = await start(context, { connectionsPerAddressMax: 1 });
  assert.equal(await world.dial("127.0.0.3", "/"), true);
  assert.equal(await world.dial("127.0.0.2", "/"), true);
  assert.equal(await world.dial("127.0.0.2"), true);
  assert.equal(await world.dial("127.0.0.2"), false);
  assert.deepEqual([await world.ask(0), await world.ask(1)], [true, false]);
});
