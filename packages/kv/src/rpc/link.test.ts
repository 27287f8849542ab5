// The client for calls between stores, over real sockets.

import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { once } from "node:events";
import { createServer } from "node:net";
import { type TestContext, test } from "node:test";
import type { Clock } from "@sampan/env";
import { createNodeEnv } from "@sampan/env/node";
import { SnapshotPiece } from "../proto/replicationpb.ts";
import { service, stream, unary } from "../proto/service.ts";
import { CallRefused, type Handlers } from "./handlers.ts";
import { connectLink } from "./link.ts";
import { routes, serveRpc } from "./server.ts";

const Echo = service("test.Echo", {
  One: unary(SnapshotPiece, SnapshotPiece),
  Many: stream(SnapshotPiece, SnapshotPiece),
});
const host = "127.0.0.1";
const env = createNodeEnv({ service: "test", log: { level: "error", format: "json" } });

async function open(context: TestContext, handlers: Handlers<typeof Echo.methods>) {
  const server = await serveRpc(env, routes(Echo, handlers), { host, port: 0 });
  const link = connectLink(env.clock, { host, port: server.port }, null);
  context.after(() => {
    link.close();
    return server.drain(0);
  });
  return { server, link, echo: link.client(Echo) };
}

async function* endless() {
  for (;;) yield { data: Buffer.alloc(100_000) };
}

async function drain(responses: AsyncIterable<unknown>): Promise<void> {
  for await (const _ of responses);
}

test("a link carries short and long messages in both directions, in order", async (context) => {
  const { echo } = await open(context, { One: (request) => request, Many: (requests) => requests });
  const sent = [0, 1, 70_000, 5, 5_000_000, 300].map((bytes, checksum) => {
    return {
      data: randomBytes(bytes),
      table: randomBytes(bytes >> 1),
      checksum,
      isLast: false,
      head: null,
    };
  });
  const received: unknown[] = [];
  async function* requests() {
    yield* sent;
  }
  for await (const response of echo.Many(requests())) received.push(response);
  assert.deepEqual(received, sent);
  assert.equal((await echo.One({ checksum: 7 })).checksum, 7);
});

test("a link reports the server's reason, before and after a response", async (context) => {
  const { echo } = await open(context, {
    One: () => {
      throw new CallRefused("unavailable", "no room: 100% full");
    },
    Many: async function* () {
      yield {};
      throw new CallRefused("unavailable", "the snapshot is damaged");
    },
  });
  await assert.rejects(echo.One({}), /no room: 100% full/);
  await assert.rejects(drain(echo.Many(endless())), /the snapshot is damaged/);
});

for (const how of ["abort", "close", "server"] as const) {
  test(`a call whose requests are not read ends with its ${how}`, async (context) => {
    const stop = new AbortController();
    let ended: Promise<unknown> | undefined;
    const { echo, link, server } = await open(context, {
      Many: async function* (_, { signal }) {
        ended = once(signal, "abort");
        yield {};
        await ended;
      },
    });
    const responses = echo.Many(endless(), stop)[Symbol.asyncIterator]();
    await responses.next();
    const failed = assert.rejects(responses.next());
    if (how === "abort") stop.abort();
    else if (how === "close") link.close();
    else await server.drain(0);
    await Promise.all([failed, ended]);
  });
}

test("a call fails if nothing listens", async (context) => {
  const { server } = await open(context, {});
  await server.drain(0);
  const link = connectLink(env.clock, { host, port: server.port }, null);
  await assert.rejects(link.client(Echo).One({}), { code: "ECONNREFUSED" });
  await assert.rejects(link.client(Echo).One({}));
  link.close();
});

test("a call to a host that has gone silent fails after a ping", async (context) => {
  const silent = createServer((socket) => context.after(() => socket.destroy())).listen(0, host);
  context.after(() => silent.close());
  await once(silent, "listening");
  const { port } = silent.address() as { port: number };
  const clock: Clock = { ...env.clock, timer: (ms, fire) => env.clock.timer(ms / 1_000, fire) };
  const link = connectLink(clock, { host, port }, null);
  await assert.rejects(drain(link.client(Echo).Many(endless())), /does not answer a ping/);
  link.close();
});
