import { deepEqual, equal, ok } from "node:assert/strict";
import { once } from "node:events";
import { createServer } from "node:http";
import { type AddressInfo, connect, type Socket } from "node:net";
import { text } from "node:stream/consumers";
import { type TestContext, test } from "node:test";
import { setImmediate as nextTurn } from "node:timers/promises";
import { createNodeEnv } from "@sampan/env/node";
import { ClientPorts, passedDescriptors } from "./client-ports.ts";
import { handleOf } from "./pass-sockets.ts";

const real = createNodeEnv({ service: "test", log: { level: "error", format: "json" } });

/** Returns ports that hold connections until `expire` is called. */
async function holding(context: TestContext) {
  const probe = createServer().listen(0, "127.0.0.1");
  await once(probe, "listening");
  const address = { host: "127.0.0.1", port: (probe.address() as AddressInfo).port };
  const timers: (() => void)[] = [];
  const timer = (_ms: number, fire: () => void) => {
    timers.push(fire);
    return { cancel: () => undefined };
  };
  const env = { ...real, clock: { ...real.clock, timer } };
  const ports = new ClientPorts(env, { drainTimeoutMs: 60_000 });
  context.after(() => ports.close());
  await ports.inherit([handleOf(probe)], [address]);
  const ask = async (): Promise<Socket> => {
    const socket = connect(address);
    socket.write("GET / HTTP/1.0\r\n\r\n");
    await once(socket, "connect");
    await nextTurn();
    await nextTurn();
    return socket;
  };
  const serve = async (): Promise<void> => {
    const server = createServer((_request, response) => response.end("served"));
    ok((await ports.serve(server, { address, flag: "--listen" })).ok);
  };
  return { ask, serve, expire: () => timers[0]?.() };
}

const bodyOf = async (socket: Socket) => (await text(socket).catch(() => "")).split("\r\n\r\n")[1];

test("a connection that arrives before the agent has started is served", async (context) => {
  const { ask, serve } = await holding(context);
  const early = await ask();
  await serve();
  equal(await bodyOf(early), "served");
});

test("an agent that is slow to start closes connections until it serves", async (context) => {
  const { ask, serve, expire } = await holding(context);
  const held = bodyOf(await ask());
  expire();
  equal(await held, undefined);
  equal(await ask().then(bodyOf, () => undefined), undefined);
  await serve();
  equal(await bodyOf(await ask()), "served");
});

test("only descriptors that were passed to this process or its supervisor are taken", () => {
  const passed = (LISTEN_PID: string, LISTEN_FDS: string, ppid: number) =>
    passedDescriptors({ LISTEN_PID, LISTEN_FDS }, { pid: 7, ppid });
  deepEqual(passed("7", "2", 1), [3, 4]);
  deepEqual(passed("1", "1", 1), [3]);
  deepEqual(passed("6", "1", 6), []);
  deepEqual(passed("7", "many", 1), []);
});
