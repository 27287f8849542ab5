// One port serves gRPC and HTTP, whatever a connection's first bytes are and however slowly they
// come.

import assert from "node:assert/strict";
import { promises as dns } from "node:dns";
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { createServer, get } from "node:http";
import { connect } from "node:net";
import { test } from "node:test";
import { setTimeout } from "node:timers/promises";
import { createNodeEnv } from "@sampan/env/node";
import { Health } from "../proto/health.ts";
import { connectRpc } from "./client.ts";
import { routes, type ServerIdentity, serveRpc } from "./server.ts";

const host = "127.0.0.1";

async function withServer(
  body: (port: number) => Promise<void>,
  tls: ServerIdentity | null = null,
): Promise<void> {
  const stream = { write: () => true };
  const env = createNodeEnv({ service: "test", log: { level: "error", format: "json", stream } });
  const pages = createServer((request, response) => {
    response.end(`you asked for ${request.url}`);
  });
  const answers = routes(Health, { Check: ({ service }) => ({ status: service.length }) });
  const server = await serveRpc(env, answers, { host, port: 0 }, { pages, tls });
  try {
    await body(server.port);
  } finally {
    await server.drain(0);
  }
}

function page(port: number, path: string): Promise<string> {
  return new Promise((resolve, reject) => {
    get({ host, port, path, agent: false }, async (response) => {
      let text = "";
      for await (const part of response) text += part;
      resolve(text);
    }).on("error", reject);
  });
}

test("port: gRPC and HTTP are served concurrently on one address", () =>
  withServer(async (port) => {
    const connection = connectRpc({ host, port });
    const health = connection.client(Health);
    const answers = await Promise.all([
      health.Check({ service: "abc" }),
      page(port, "/pd/api/v1/regions"),
      // Starts with the same letter as the HTTP/2 preface.
      page(port, "/PRI"),
      health.Check({ service: "a".repeat(100_000) }),
    ]);
    const [first, regions, other, last] = answers;
    assert.deepEqual([first.status, last.status], [3, 100_000]);
    assert.equal(regions, "you asked for /pd/api/v1/regions");
    assert.equal(other, "you asked for /PRI");
    connection.close();
  }));

test("port: first bytes that come one by one are waited for", () =>
  withServer(async (port) => {
    const socket = connect({ host, port, noDelay: true });
    const answered = new Promise<string>((resolve) => {
      socket.once("data", (bytes) => resolve(bytes.toString("latin1")));
    });
    for (const byte of "PROPFIND / HTTP/1.1\r\nhost: a\r\nconnection: close\r\n\r\n") {
      await new Promise((written) => socket.write(byte, written));
    }
    assert.match(await answered, /^HTTP\/1.1 200 OK/);
    socket.destroy();
  }));

test("port: a client that stalls in its first bytes blocks no other client", () =>
  withServer(async (port) => {
    const socket = connect({ host, port, noDelay: true });
    await new Promise((written) => socket.write("PR", written));
    assert.equal(await page(port, "/"), "you asked for /");
    socket.destroy();
  }));

test("port: a connection that never starts its TLS handshake is closed", () => {
  const unused = { certificate: "", key: "", clientAuthorities: null };
  return withServer(async (port) => {
    const [hadError] = await once(connect({ host, port }).resume(), "close");
    assert.equal(hadError, false);
  }, unused);
});

test("port: an idle connection does not delay shutdown", async () => {
  const start = performance.now();
  await withServer(async (port) => {
    const socket = connect({ host, port });
    socket.on("error", () => undefined);
    await new Promise((connected) => socket.once("connect", connected));
    assert.equal(await page(port, "/"), "you asked for /");
  });
  assert.ok(performance.now() - start < 5_000);
});

test("port: a client follows a name that resolves late and then changes its address", (context) =>
  withServer(async (port) => {
    // Nothing listens on the second answer. gRPC's default would keep using it for 30 s.
    const answers = [null, "127.0.0.2"];
    context.mock.method(dns, "lookup", async () => {
      const address = answers.length === 0 ? host : answers.shift();
      if (address === null) throw new Error("ENOTFOUND");
      return [{ address, family: 4 }];
    });
    const connection = connectRpc({ host: "store.test", port });
    context.after(() => connection.close());
    const check = () => connection.client(Health).Check({});
    for (let tries = 0; (await check().catch(() => null)) === null; tries++) {
      assert.ok(tries < 200, "the name was not resolved again");
      await setTimeout(100);
    }
    assert.deepEqual(answers, []);
  }));

test("the kernel probes a silent client", { skip: process.platform !== "linux" }, () =>
  withServer(async (port) => {
    const socket = connect(port, host);
    await once(socket, "connect");
    // Connections are accepted in order.
    await page(port, "/");
    const hex = (number = 0) => number.toString(16).padStart(4, "0");
    // The state 01 is "established", and the timer 02 is the keepalive.
    const probed = new RegExp(`:${hex(port)} \\w+:${hex(socket.localPort)} 01 \\S+ 02:`, "i");
    const sockets = readFileSync("/proc/net/tcp", "utf8");
    socket.destroy();
    assert.match(sockets, probed);
  }),
);
