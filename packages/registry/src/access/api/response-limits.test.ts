// Large, damaged and slowly read responses affect neither other artifacts nor other clients.

import assert from "node:assert/strict";
import { once } from "node:events";
import { IncomingMessage, ServerResponse } from "node:http";
import { type AddressInfo, connect, Socket } from "node:net";
import { buffer } from "node:stream/consumers";
import test from "node:test";
import { gzipSync } from "node:zlib";
import { createNodeClock } from "@sampan/env/clock";
import { memoryBudget } from "@sampan/env/memory";
import { computeDigest } from "@sampan/oci/model";
import { pack } from "tar-stream";
import { locateBlobs } from "../../content/manifests/batch-lookups.ts";
import { jsonList, jsonTexts } from "./json-list.ts";
import { ResponseLimitError, ResponseLimits, responseBytesMax } from "./response-limits.ts";
import { reply } from "./route.ts";
import { check, codeOf } from "./testing/api-world.ts";
import { pushContent } from "./testing/content.ts";

const artifacts = "/api/v2.0/projects/library/repositories/app/artifacts";
const config = (bytes: string) => ({ mediaType: "application/x.config+json", bytes });
const newResponse = () => new ServerResponse(new IncomingMessage(new Socket()));

check("a nested, large or missing config affects only its own artifact", async (api) => {
  const configs = {
    good: JSON.stringify({ text: `\\"${"[".repeat(100)}` }),
    nested: `{"a":${"[".repeat(10_000)}${"]".repeat(10_000)}}`,
    large: `{"a":[${"{},".repeat(100_000)}{}]}`,
    missing: '{"a":1}',
  };
  for (const [name, text] of Object.entries(configs)) {
    await pushContent(api, { config: config(text), more: { annotations: { name } } }, [name]);
  }
  const snapshot = await api.store.snapshot();
  const [stored] = await locateBlobs(snapshot, [computeDigest(Buffer.from(configs.missing))]);
  snapshot.release();
  assert.ok(stored);
  await api.blobs.delete(stored.location);

  const { json } = await api.call(`GET ${artifacts}`);
  const shown = json.map((each: { annotations: { name: string } }) => [
    each.annotations.name,
    "extra_attrs" in each,
  ]);
  const expected = { good: true, nested: false, large: false, missing: false };
  assert.deepEqual(Object.fromEntries(shown), expected);
  assert.equal((await api.call(`GET ${artifacts}/large`)).json.extra_attrs.a.length, 100_001);
  assert.equal((await api.call(`GET ${artifacts}/nested`)).status, 200);
});

check("a damaged config is not shown, and is read again after a repair", async (api) => {
  const intact = '{"a":1}';
  await pushContent(api, { config: config(intact) }, ["v1"]);
  const { body } = api.blobs;
  api.blobs.body = () => ({ type: "bytes", bytes: Buffer.from('{"a":2}') });
  assert.equal((await api.call(`GET ${artifacts}`)).json[0].extra_attrs, undefined);
  api.blobs.body = body;
  assert.deepEqual((await api.call(`GET ${artifacts}`)).json[0].extra_attrs, { a: 1 });
});

check("clients that do not read hold a bounded amount of memory", async (api) => {
  const archive = pack();
  archive.entry({ name: "app/README.md" }, Buffer.alloc(30 * 1024 * 1024, "x"));
  archive.finalize();
  const bytes = gzipSync(await buffer(archive), { level: 1 });
  const layers = [{ mediaType: "application/vnd.cncf.helm.chart.content.v1.tar+gzip", bytes }];
  const chart = { mediaType: "application/vnd.cncf.helm.config.v1+json", bytes: "{}" };
  await pushContent(api, { config: chart, layers }, ["v1"]);
  const readme = `${artifacts}/v1/additions/readme.md`;
  const anonymous = { authorization: null };

  const stalled: { client: Socket; server: Socket }[] = [];
  for (let count = 0; count < 2; count += 1) {
    const accepted = once(api.server, "connection");
    const client = connect((api.server.address() as AddressInfo).port, "127.0.0.1");
    client.write(`GET ${readme} HTTP/1.1\r\nHost: localhost\r\n\r\n`);
    await once(client, "readable");
    stalled.push({ client, server: (await accepted)[0] });
  }
  assert.equal(codeOf(await api.call(`GET ${readme}`, anonymous)), "503 UNAVAILABLE");
  assert.equal((await api.call(`GET ${artifacts}`, anonymous)).status, 200);
  assert.equal((await api.call(`GET ${readme}`)).status, 200);
  for (const { client, server } of stalled) {
    client.destroy();
    await new Promise((resolve) => server.once("close", resolve));
  }
  assert.equal((await api.call(`GET ${readme}`, anonymous)).status, 200);
});

test("a list that grows too large is rejected before it is complete", async () => {
  const limits = new ResponseLimits(memoryBudget({ clock: createNodeClock() }));
  const response = newResponse();
  const request = { reserve: (bytes: number) => limits.reserve(response, bytes) };
  const item = "x".repeat(responseBytesMax / 100);
  let rendered = 0;
  const list = jsonList(request, Array.from({ length: 1_000 }), async (batch) => {
    rendered += batch.length;
    return jsonTexts(batch.map(() => item));
  });
  await assert.rejects(list, (it) => it instanceof ResponseLimitError && it.reply.status === 400);
  assert.equal(rendered, 100);
  // Its reservation has been released.
  for (const other of [newResponse(), newResponse()]) limits.reserve(other, responseBytesMax);
});

test("the reservation of a pipelined response ends with its connection", () => {
  const limits = new ResponseLimits(memoryBudget({ clock: createNodeClock() }));
  const request = new IncomingMessage(new Socket());
  limits.reserve(new ServerResponse(request), responseBytesMax);
  limits.reserve(new ServerResponse(request), responseBytesMax);
  assert.throws(() => limits.reserve(newResponse(), responseBytesMax), ResponseLimitError);
  request.socket.emit("close");
  limits.reserve(newResponse(), responseBytesMax);
});

test("searches run a few at a time, and do not delay other reads", async () => {
  const limits = new ResponseLimits(memoryBudget({ clock: createNodeClock() }));
  const { promise: finished, resolve: finish } = Promise.withResolvers<void>();
  let started = 0;
  const searches = Array.from({ length: 1_010 }, () =>
    limits.run("search", newResponse(), async () => {
      started += 1;
      await finished;
      return reply(200, null);
    }),
  );
  await limits.run("read", newResponse(), async () => reply(200, null));
  assert.equal(started, 4);
  finish();
  const rejected = (await Promise.all(searches)).filter(({ status }) => status === 503);
  assert.deepEqual([started, rejected.length], [1_004, 6]);
});
