// File bodies over real sockets. The leak checks read /proc, and the addon needs Linux too.

import { deepEqual, equal, ok, rejects } from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { EventEmitter, once } from "node:events";
import { mkdtempSync, readdirSync, rmSync, truncateSync, writeFileSync } from "node:fs";
import { createServer, type IncomingMessage, type RequestListener, request } from "node:http";
import { createServer as createTlsServer } from "node:https";
import { type AddressInfo, connect, type Socket } from "node:net";
import { constants, tmpdir } from "node:os";
import { join } from "node:path";
import { buffer } from "node:stream/consumers";
import { type TestContext, test } from "node:test";
import { connect as connectTls } from "node:tls";
import { errorCode } from "@sampan/env";
import { MemoryBudget } from "@sampan/env/memory";
import { createNodeEnv } from "@sampan/env/node";
import { type SendfileAddon, sendfileAddon } from "@sampan/env/sendfile";
import { createAccessLog } from "../../../base/http/access-log.ts";
import { Connections } from "../../../base/http/connections.ts";
import { FileResponses } from "./file-responses.ts";

const onLinux = { skip: process.platform !== "linux" && "needs Linux" };
/** Larger than the buffers of a connection whose client does not read. */
const content = Buffer.alloc(16 * 1024 * 1024, randomBytes(100_003));
/** A pre-shared key needs no certificate. */
const psk = randomBytes(32);
const cipher = { ciphers: "PSK-AES128-GCM-SHA256", maxVersion: "TLSv1.2" } as const;
const descriptors = (): number => readdirSync("/proc/self/fd").length;

function addon(): SendfileAddon {
  const loaded = sendfileAddon();
  ok(loaded !== null, "the sendfile addon is missing; run `npm run build`");
  return loaded;
}

/** Serves a range of `content` at /START/END. */
async function serve(t: TestContext, { isSecure = false, budgetBytes = 2 ** 28 } = {}) {
  const directory = mkdtempSync(join(tmpdir(), "sendfile-"));
  const path = join(directory, "blob");
  writeFileSync(path, content);
  const logged: number[] = [];
  const stream = { write: (line: string) => void logged.push(JSON.parse(line).sentBytes) };
  const env = createNodeEnv({ service: "test", log: { level: "info", format: "json", stream } });
  const log = createAccessLog(env);
  const budget = new MemoryBudget(env.clock, budgetBytes);
  const files = new FileResponses(env.clock, budget);
  const outcomes: Promise<string | null>[] = [];
  const handle: RequestListener = (incoming, response) => {
    log(incoming, response);
    const [, start = 0, end = content.length] = `${incoming.url}`.split("/").map(Number);
    const opened = () => response.writeHead(200, { "content-length": end - start });
    const closed = once(response, "close");
    const sent = files.send(
      response,
      { type: "file", path, start, end },
      { owner: "library", admitted() {}, opened },
    );
    sent.then(
      () => response.end(),
      () => response.destroy(),
    );
    outcomes.push(sent.then(() => "sent", errorCode).finally(() => closed));
  };
  const server = isSecure
    ? createTlsServer({ ...cipher, pskCallback: () => psk }, handle)
    : createServer(handle);
  new Connections(server);
  const sockets: Socket[] = [];
  server.on("connection", (socket: Socket) => sockets.push(socket));
  await once(server.listen(0, "127.0.0.1"), "listening");
  const address = { host: "127.0.0.1", port: (server.address() as AddressInfo).port };
  const clients: Socket[] = [];
  t.after(async () => {
    for (const socket of [...clients, ...sockets]) socket.destroy();
    await Promise.all([once(server.close(), "close"), ...outcomes]);
    rmSync(directory, { recursive: true });
    equal(budget.usage("download").bytes + budget.usage("optional").bytes, 0);
  });
  const dial = (): Socket => {
    const secret = {
      pskCallback: () => ({ psk, identity: "test" }),
      checkServerIdentity: () => undefined,
    };
    const client = isSecure ? connectTls({ ...address, ...cipher, ...secret }) : connect(address);
    clients.push(client);
    return client;
  };
  const get = async (url = "/0"): Promise<IncomingMessage> =>
    (await once(request({ path: url, createConnection: dial }).end(), "response"))[0];
  return { budget, path, sockets, logged, dial, get, outcomes: () => Promise.all(outcomes) };
}

for (const isSecure of [false, true]) {
  const over = isSecure ? "over TLS" : "over plain HTTP";

  test(`pipelined ranges arrive in order and are logged in full, ${over}`, onLinux, async (t) => {
    const { dial, logged, outcomes, sockets } = await serve(t, { isSecure });
    const ranges = [
      [1, 9_000_001],
      [7, 7],
      [5, 6],
      [4_095, 266_240],
      [15e6, content.length],
    ] as const;
    const client = dial();
    for (const [start, end] of ranges) {
      const connection = end === content.length ? "close" : "keep-alive";
      client.write(`GET /${start}/${end} HTTP/1.1\r\nHost: a\r\nConnection: ${connection}\r\n\r\n`);
    }
    let rest = await buffer(client);
    for (const [start, end] of ranges) {
      equal(rest.toString("latin1", 0, 12), "HTTP/1.1 200");
      rest = rest.subarray(rest.indexOf("\r\n\r\n") + 4);
      ok(rest.subarray(0, end - start).equals(content.subarray(start, end)));
      rest = rest.subarray(end - start);
    }
    equal(rest.length, 0);
    await outcomes();
    deepEqual(
      logged,
      ranges.map(([start, end]) => end - start),
    );
    if (!isSecure) ok(Number(sockets[0]?.bytesWritten) < 5e6, "most bytes must bypass Node");
  });

  test(
    `stalled and vanished clients hold no thread and leak nothing, ${over}`,
    onLinux,
    async (t) => {
      const { get, outcomes, sockets } = await serve(t, { isSecure });
      // The first response opens descriptors that the process keeps.
      await buffer(await get("/0/300000"));
      await outcomes();
      const before = descriptors();
      // These outnumber the threads of the pool.
      const stalled = await Promise.all(Array.from({ length: isSecure ? 6 : 18 }, () => get()));
      ok((await buffer(await get("/0/300000"))).equals(content.subarray(0, 300_000)));
      for (const response of stalled) response.destroy();
      equal((await outcomes()).filter((code) => code === "aborted").length, stalled.length);
      await Promise.all(sockets.map((socket) => socket.destroyed || once(socket, "close")));
      ok(descriptors() <= before);
    },
  );

  test(`concurrent clients each get their own bytes, ${over}`, onLinux, async (t) => {
    const { get } = await serve(t, { isSecure });
    const responses = await Promise.all([0, 1, 2].map((start) => get(`/${start}/6000000`)));
    for (const [start, response] of responses.entries())
      ok((await buffer(response)).equals(content.subarray(start, 6_000_000)));
  });

  test(`a file that shrinks cuts its response short, ${over}`, onLinux, async (t) => {
    const { get, outcomes, path } = await serve(t, { isSecure });
    const response = await get();
    truncateSync(path, content.length - 100_000);
    await rejects(buffer(response));
    deepEqual(await outcomes(), ["corrupt"]);
  });

  test(`a file is copied if its filesystem lacks support, ${over}`, onLinux, async (t) => {
    const refused = isSecure
      ? t.mock.method(addon(), "readCached", () => -constants.errno.EOPNOTSUPP)
      : t.mock.method(addon(), "sendFile", async () => -constants.errno.EINVAL);
    for (const budgetBytes of [1, 2 ** 28]) {
      const { get } = await serve(t, { isSecure, budgetBytes });
      ok((await buffer(await get("/3/3500000"))).equals(content.subarray(3, 3_500_000)));
    }
    equal(refused.mock.callCount(), 2);
  });
}

test("the socket's timeout ends a stalled response", onLinux, async (t) => {
  const { get, outcomes, sockets } = await serve(t);
  const before = descriptors();
  const response = await get();
  sockets[0]?.setTimeout(20);
  deepEqual(await outcomes(), ["aborted"]);
  await rejects(buffer(response));
  equal(descriptors(), before);
});

test("a call that outlasts its connection reaches no other client", onLinux, async (t) => {
  const { get, outcomes, sockets } = await serve(t);
  const { sendFile } = addon();
  const disk = new EventEmitter();
  const hang: typeof sendFile = async (...args) => {
    disk.emit("hangs");
    await once(disk, "recovers");
    return await sendFile(...args);
  };
  const { mock } = t.mock.method(addon(), "sendFile", hang, { times: 1 });
  const [first] = await Promise.all([get("/1"), once(disk, "hangs")]);
  sockets[0]?.destroy();
  await rejects(buffer(first));
  // This connection gets the descriptor numbers of the first.
  const second = await get();
  disk.emit("recovers");
  equal(await mock.calls[0]?.result, -constants.errno.EPIPE);
  ok((await buffer(second)).equals(content));
  deepEqual(await outcomes(), ["aborted", "sent"]);
});

test("a process without a spare descriptor still sends the file", onLinux, async (t) => {
  t.mock.method(addon(), "duplicate", () => -constants.errno.EMFILE);
  const { get } = await serve(t);
  ok((await buffer(await get("/0/500000"))).equals(content.subarray(0, 500_000)));
});

for (const hasCachedReads of [true, false]) {
  const how = hasCachedReads ? "from the page cache" : "by ordinary reads";
  test(`slow clients that are served over TLS ${how} block no other`, onLinux, async (t) => {
    if (!hasCachedReads) t.mock.method(addon(), "readCached", () => -constants.errno.EOPNOTSUPP);
    const { budget, get } = await serve(t, { isSecure: true, budgetBytes: 512 * 1024 });
    for (let count = 1; count <= 6; count += 1) {
      await get();
      equal(budget.usedBytes, count * 32 * 1024);
    }
    ok((await buffer(await get("/0/900000"))).equals(content.subarray(0, 900_000)));
  });
}
