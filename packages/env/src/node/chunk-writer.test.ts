import { equal, ok, rejects } from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { once } from "node:events";
import { createServer, get } from "node:http";
import { type AddressInfo, connect } from "node:net";
import { buffer } from "node:stream/consumers";
import { type TestContext, test } from "node:test";
import { writeChunk } from "./chunk-writer.ts";
import { sendfileAddon } from "./sendfile.ts";

/** More than a socket holds. */
const chunkBytes = 12 * 1024 * 1024;
const content = Buffer.alloc(2 * chunkBytes + 5, randomBytes(100_003));

/** Each response resolves to the number of bytes that the main thread has written. */
async function serve(t: TestContext) {
  const responses: Promise<number>[] = [];
  const server = createServer((request, response) => {
    const gone = new AbortController();
    response.once("close", () => gone.abort(new Error("gone")));
    if (request.url === "/sized") response.setHeader("content-length", content.length);
    const send = async (): Promise<number> => {
      const reused = Buffer.alloc(chunkBytes);
      for (let at = 0; at < content.length; at += chunkBytes) {
        await writeChunk(response, reused.subarray(0, content.copy(reused, 0, at)), gone.signal);
      }
      response.end();
      return request.socket.bytesWritten;
    };
    responses.push(send());
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  t.after(() => server.close().closeAllConnections());
  return { responses, host: "127.0.0.1", port: (server.address() as AddressInfo).port };
}

for (const framing of ["sized", "chunked"]) {
  test(`the thread pool writes most of a ${framing} response`, async (t) => {
    const { responses, ...address } = await serve(t);
    const [response] = await once(get({ ...address, path: `/${framing}` }), "response");
    ok((await buffer(response)).equals(content));
    equal(Number(await responses[0]) < content.length / 2, sendfileAddon() !== null);
  });
}

test("pipelined responses do not mix", async (t) => {
  const socket = connect(await serve(t));
  const head = "GET /sized HTTP/1.1\r\nHost: a\r\n";
  socket.write(`${head}\r\n${head}Connection: close\r\n\r\n`);
  const received = await buffer(socket);
  const start = received.indexOf("\r\n\r\n") + 4;
  ok(received.subarray(start, start + content.length).equals(content));
  ok(received.subarray(-content.length).equals(content));
});

test("a write ends when its client disconnects", async (t) => {
  const { responses, ...address } = await serve(t);
  const [response] = await once(get(address), "response");
  response.destroy();
  await rejects(Promise.all(responses), /gone/);
});
