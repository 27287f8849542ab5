import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer, type ServerResponse } from "node:http";
import { type AddressInfo, connect } from "node:net";
import { test } from "node:test";
import { setImmediate } from "node:timers/promises";
import { Connections } from "./connections.ts";

test("every pipelined response is closed once when the client disconnects", async (t) => {
  const responses: ServerResponse[] = [];
  const closed: string[] = [];
  const server = createServer((request, response) => {
    response.on("close", () => closed.push(request.url ?? ""));
    if (responses.push(response) === 3) client.destroy();
  });
  t.after(() => server.close());
  // The registry's server has one for its timeouts, and its listener another for the shutdown.
  new Connections(server);
  new Connections(server);
  await once(server.listen(0, "127.0.0.1"), "listening");
  const client = connect((server.address() as AddressInfo).port, "127.0.0.1");
  client.write(
    ["/a", "/b", "/c"].map((path) => `GET ${path} HTTP/1.1\r\nHost: x\r\n\r\n`).join(""),
  );

  const [socket] = await once(server, "connection");
  await once(socket, "close");
  await setImmediate();
  assert.deepEqual(closed.sort(), ["/a", "/b", "/c"]);
  assert.ok(responses.every(({ destroyed }) => destroyed));
});
