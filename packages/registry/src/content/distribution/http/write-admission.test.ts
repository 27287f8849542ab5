import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer, type IncomingMessage, request, type ServerResponse } from "node:http";
import type { AddressInfo } from "node:net";
import { test } from "node:test";
import { setImmediate as nextTurn } from "node:timers/promises";
import { createNodeEnv } from "@sampan/env/node";
import {
  startsPerTurn,
  uploadStartsMax,
  WriteAdmission,
  writesMax,
} from "../../../base/http/write-admission.ts";
import type { Distribution } from "../distribution.ts";
import { createHttpEdge } from "./edge.ts";

const write = (method: string) => ({ method, waitsForClient: false });

test("writes start in order, and only a few in each turn", async () => {
  const admission = new WriteAdmission();
  const started: number[] = [];
  const all = Array.from({ length: 3 * startsPerTurn }, (_, at) => at);
  const starts = all.map((at) => admission.enter(write("PUT"))?.then(() => started.push(at)));
  await nextTurn();
  assert.equal(started.length, startsPerTurn);
  await Promise.all(starts);
  assert.deepEqual(started, all);
});

test("new uploads are refused first, and slow clients do not count", () => {
  const admission = new WriteAdmission();
  const admitted = (method: string) =>
    Array.from({ length: writesMax }, () => write(method)).filter((each) => admission.enter(each));
  const posts = admitted("POST");
  assert.equal(posts.length, uploadStartsMax);
  assert.equal(admitted("PUT").length, writesMax - uploadStartsMax);
  for (const post of posts.slice(0, 3)) post.waitsForClient = true;
  for (const post of posts.slice(3, 5)) admission.leave(post);
  assert.equal(admitted("PUT").length, 5);
});

test("in a storm of pushes, another push gets 503 and a pull is served", async (t) => {
  const quiet = { level: "error", format: "json" } as const;
  const env = createNodeEnv({ service: "test", log: quiet });
  const { promise: released, resolve: release } = Promise.withResolvers<void>();
  const distribution: Distribution = {
    match: () => ({ type: "no-path" }),
    async answer(_, { method }) {
      if (method === "POST") await released;
      return { status: 200, headers: [], body: null };
    },
  };
  const edge = createHttpEdge(env, { distribution, originOf: () => "" });
  const server = createServer((incoming, response) => edge.handle(incoming, response, false));
  await once(server.listen(0, "127.0.0.1"), "listening");
  t.after(() => server.close().closeAllConnections());
  const { port } = server.address() as AddressInfo;
  const ask = async (method: string) => {
    const [response] = await once(request({ host: "127.0.0.1", port, method }).end(), "response");
    return (response as IncomingMessage).resume();
  };
  const storm = Array.from({ length: uploadStartsMax }, () => {
    return new Promise<void>((end) => {
      const incoming = { method: "POST", headers: {}, complete: true } as IncomingMessage;
      edge.handle(incoming, { writeHead() {}, end } as unknown as ServerResponse, false);
    });
  });

  const { statusCode, headers } = await ask("POST");
  assert.deepEqual(
    [statusCode, headers["retry-after"], headers.connection],
    [503, "1", "keep-alive"],
  );
  assert.equal((await ask("GET")).statusCode, 200);
  release();
  await Promise.all(storm);
  assert.equal((await ask("POST")).statusCode, 200);
});
