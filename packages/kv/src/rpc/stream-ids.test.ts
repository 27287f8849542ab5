// Clients and servers replace a connection before its stream IDs run out.

import assert from "node:assert/strict";
import { once } from "node:events";
import { type AddressInfo, connect, createServer } from "node:net";
import { PassThrough, pipeline } from "node:stream";
import { type TestContext, test } from "node:test";
import { createNodeEnv } from "@sampan/env/node";
import { Health, HealthCheckRequest, HealthCheckResponse } from "../proto/health.ts";
import { service, stream } from "../proto/service.ts";
import { connectRpc } from "./client.ts";
import { routes } from "./routes.ts";
import { serveRpc } from "./server.ts";

const host = "127.0.0.1";
const callsMax = 20;
const Echo = service("test.Echo", { Talk: stream(HealthCheckRequest, HealthCheckResponse) });

/** Connects through a relay. `closings` has a promise for the end of each TCP connection. */
async function setUp(context: TestContext, limited: "client" | "server") {
  const env = createNodeEnv({ service: "test", log: { level: "error", format: "json" } });
  const served: string[] = [];
  const all = [
    ...routes(Health, {
      Check(request) {
        served.push(request.service);
        return { status: Number(request.service) };
      },
    }),
    ...routes(Echo, {
      async *Talk(requests) {
        for await (const request of requests) yield { status: Number(request.service) };
      },
    }),
  ];
  const server = await serveRpc(
    env,
    all,
    { host, port: 0 },
    limited === "server" ? { callsMax } : {},
  );
  const closings: Promise<unknown>[] = [];
  const relay = createServer({ noDelay: true }, (socket) => {
    const onward = connect({ host, port: server.port, noDelay: true });
    closings.push(new Promise((resolve) => pipeline(socket, onward, socket, resolve)));
  });
  await once(relay.listen(0, host), "listening");
  const { port } = relay.address() as AddressInfo;
  const connection = connectRpc({ host, port }, limited === "client" ? { callsMax } : {});
  context.after(async () => {
    connection.close();
    relay.close();
    await server.drain(0);
  });
  const health = connection.client(Health);
  const call = async (count: number): Promise<void> => {
    for (let status = 1; status <= count; status++) {
      assert.deepEqual(await health.Check({ service: String(status) }), { status });
    }
  };
  return { connection, call, served, closings };
}

for (const side of ["client", "server"] as const) {
  test(`at the ${side}'s limit, calls move to a new connection and each runs once`, async (context) => {
    const { call, served, closings } = await setUp(context, side);
    await Promise.all(Array.from({ length: 7 }, () => call(callsMax)));
    assert.equal(served.length, 7 * callsMax);
    assert.equal(closings.length, 7);
    await Promise.all(closings.slice(0, -1));
  });

  test(`at the ${side}'s limit, a stream keeps the old connection until it ends`, async (context) => {
    const { connection, call, closings } = await setUp(context, side);
    const requests = new PassThrough({ objectMode: true });
    const responses = connection.client(Echo).Talk(requests)[Symbol.asyncIterator]();
    requests.write({ service: "1" });
    assert.deepEqual((await responses.next()).value, { status: 1 });
    await call(callsMax);
    assert.equal(closings.length, 2);
    requests.end({ service: "2" });
    assert.deepEqual((await responses.next()).value, { status: 2 });
    assert.equal((await responses.next()).done, true);
    await closings[0];
  });
}

test("a client that is closed at its limit does not reconnect", async (context) => {
  const { connection, call } = await setUp(context, "client");
  await call(callsMax);
  connection.close();
  await assert.rejects(call(1), /shut down/);
});
