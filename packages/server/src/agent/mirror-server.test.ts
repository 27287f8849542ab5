import assert from "node:assert/strict";
import { once } from "node:events";
import { get, type ServerResponse } from "node:http";
import { type AddressInfo, connect } from "node:net";
import { type TestContext, test } from "node:test";
import { setImmediate } from "node:timers/promises";
import { createMirrorServer } from "./mirror-server.ts";

const stallMs = 600_000;

/** Sends a request, in which PORT stands for the server's port. The client reads nothing yet. */
async function ask(context: TestContext, target = "/") {
  const server = createMirrorServer(() => {}, { stallMs });
  await once(server.listen(0, "127.0.0.1"), "listening");
  const { port } = server.address() as AddressInfo;
  const client = connect(port, "127.0.0.1");
  context.after(() => {
    client.destroy();
    server.closeAllConnections();
    server.close();
  });
  client.write(`GET ${target.replace("PORT", String(port))} HTTP/1.1\r\nhost: x\r\n\r\n`);
  const response: ServerResponse = (await once(server, "request"))[1];
  return { client, response, socket: response.req.socket, port };
}

test("a runtime that waits for a late piece keeps its connection", async (context) => {
  const { client, response, socket } = await ask(context);
  await new Promise((resolve) => response.write("first", resolve));
  socket.emit("timeout");
  assert.equal(socket.destroyed, false);
  response.end("last");
  let text = "";
  for await (const chunk of client) {
    text += chunk;
    if (text.includes("last")) break;
  }
  assert.match(text, /first.*last/s);
});

test("a runtime that reads nothing loses its connection", async (context) => {
  const { response, socket } = await ask(context);
  assert.equal(socket.timeout, stallMs);
  response.write(Buffer.alloc(64 * 1024 * 1024));
  // Node 26 collects the chunks of a response, and writes them to the socket in the next tick.
  await setImmediate();
  socket.emit("timeout");
  assert.equal(socket.destroyed, true);
});

test("only Range may make a head larger than 16 KiB", async (context) => {
  const server = createMirrorServer((_, response) => void response.end(), { stallMs });
  await once(server.listen(0, "127.0.0.1"), "listening");
  context.after(() => server.close().closeAllConnections());
  const { port } = server.address() as AddressInfo;
  for (const [name, status] of [
    ["range", 200],
    ["authorization", 431],
  ] as const) {
    const request = get({ host: "127.0.0.1", port, headers: { [name]: "0".repeat(30_000) } });
    assert.equal((await once(request, "response"))[0].statusCode, status);
  }
});

test("a request to the mirror as an HTTP proxy names its registry", async (context) => {
  for (const [origin, isRegistry] of [
    ["http://registry.example", true],
    ["http://registry.example:PORT", true],
    ["http://127.0.0.1:PORT", false],
    ["http://localhost:PORT", false],
  ] as const) {
    const { response, port } = await ask(context, `${origin}/v2/app/manifests/1`);
    const expected = isRegistry ? origin.replace("PORT", String(port)) : undefined;
    assert.equal(response.req.url, "/v2/app/manifests/1");
    assert.equal(response.req.headers["x-dragonfly-registry"], expected);
  }
});
