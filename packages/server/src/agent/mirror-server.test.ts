import assert from "node:assert/strict";
import { once } from "node:events";
import type { ServerResponse } from "node:http";
import { type AddressInfo, connect } from "node:net";
import { type TestContext, test } from "node:test";
import { createMirrorServer } from "./mirror-server.ts";

const stallMs = 50;

async function ask(context: TestContext, answer: (response: ServerResponse) => void, target = "/") {
  const server = createMirrorServer((_, response) => answer(response), { stallMs });
  server.listen(0, "127.0.0.1");
  await once(server, "listening");
  const socket = connect((server.address() as AddressInfo).port, "127.0.0.1");
  context.after(() => {
    socket.destroy();
    server.closeAllConnections();
    server.close();
  });
  socket.write(`GET ${target} HTTP/1.1\r\nhost: x\r\n\r\n`);
  return socket;
}

test("an engine that waits for a late piece keeps its connection", async (context) => {
  const socket = await ask(context, (response) => {
    response.write("first");
    setTimeout(() => response.end("last"), 4 * stallMs);
  });
  let text = "";
  socket.on("data", (chunk) => {
    text += chunk;
    if (text.includes("last")) socket.end();
  });
  await once(socket, "close");
  assert.match(text, /first.*last/s);
});

test("an engine that takes nothing loses its connection", async (context) => {
  await new Promise<void>((resolve, reject) => {
    const isCut = ask(context, (response) => {
      response.on("close", resolve);
      response.write(Buffer.alloc(64 * 1024 * 1024));
    });
    isCut.then((socket) => socket.pause(), reject);
  });
});

test("a request to the mirror as an HTTP proxy names its registry", async (context) => {
  const { req } = await new Promise<ServerResponse>((resolve, reject) => {
    ask(context, resolve, "http://registry.example/v2/app/manifests/1").catch(reject);
  });
  assert.equal(req.url, "/v2/app/manifests/1");
  assert.equal(req.headers["x-dragonfly-registry"], "http://registry.example");
});
