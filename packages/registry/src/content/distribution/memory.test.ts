// A registry on S3 whose memory budget is spent.

import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { once } from "node:events";
import { get } from "node:http";
import { tmpdir } from "node:os";
import { buffer } from "node:stream/consumers";
import { type TestContext, test } from "node:test";
import { overdraftsMax, setMemoryBudget } from "@sampan/env/memory";
import { startS3World } from "../../base/blobs/testing/s3-world.ts";
import { rangedMemoryBytes } from "./http/stream-responses.ts";
import { RegistryWorld } from "./testing/registry-world.ts";

const repository = "library/app";
const layer = randomBytes(300_000);

async function begin(t: TestContext) {
  const world: RegistryWorld = new RegistryWorld("unused", { wrapBlobs: () => blobs });
  const budget = setMemoryBudget(world.env, 1024 * 1024);
  const temporaryDirectories = [tmpdir(), "/var/tmp"];
  const blobs = await (await startS3World(t)).open({ temporaryDirectories }, world.env);
  await world.start();
  t.after(() => world.stop());
  const path = `/v2/${repository}/blobs/${await world.pushBlob(repository, layer)}`;
  const until = async (isDone: () => boolean) => {
    while (!isDone()) await world.env.clock.sleep(2, t.signal);
  };
  const spendFor = (project: string) =>
    Promise.all(
      Array.from({ length: 1 + overdraftsMax.perOwner }, () =>
        budget.takeFor(project, "download", budget.bytes),
      ),
    );
  return { world, budget, path, until, spendFor };
}

test("stalled uploads block no pull or push, and return their memory when they hang up", async (t) => {
  const { world, budget, path, until } = await begin(t);
  const stall = async () => {
    const upload = await world.begin(repository);
    const socket = await world.connect();
    socket.write(`PATCH ${upload} HTTP/1.1\r\nHost: x\r\nContent-Length: 9000000\r\n\r\n`);
    socket.write(layer);
    return socket;
  };
  // This leaves nothing optional, so each upload keeps one buffer of 64 KiB and its connection.
  const pull = budget.charge("download", budget.bytes / 4 + 1);
  const sockets = await Promise.all(Array.from({ length: 3 + overdraftsMax.perOwner }, stall));
  // Each upload starts with 256 KiB, and then shrinks.
  const heldKiB = () => budget.usage("upload").bytes / 1024;
  await until(() => heldKiB() % 256 !== 0 && heldKiB() <= sockets.length * 80);
  assert.ok((await world.expect(200, "GET", path)).body.equals(layer));
  pull.release();
  await world.pushBlob(repository, layer.subarray(1));
  for (const socket of sockets) socket.destroy();
  await until(() => budget.usedBytes === 0);
});

test("a pull waits for memory, and pipelined ones that hang up keep none", async (t) => {
  const { world, budget, path, until, spendFor } = await begin(t);
  const all = await spendFor("library");
  const socket = await world.connect();
  socket.write(`GET ${path} HTTP/1.1\r\nHost: x\r\n\r\n`.repeat(3));
  const pull = world.expect(200, "GET", path);
  await until(() => budget.usage("download").waiting >= 2);
  socket.destroy();
  for (const grant of all) grant.release();
  assert.ok((await pull).body.equals(layer));
  await until(() => budget.usedBytes === 0);
});

test("the slow transfers of others stop no client's pushes and no project's pulls", async (t) => {
  const { world, budget, path, spendFor } = await begin(t);
  await spendFor("hub");
  await budget.take("upload", budget.bytes);
  const transfer = async (start: number) => {
    await world.pushBlob(repository, layer.subarray(start));
    assert.ok((await world.expect(200, "GET", path)).body.equals(layer));
  };
  await Promise.all([1, 2, 3, 4, 5].map(transfer));
});

test("a slow download closes its source for one that waits, and still gets every byte", async (t) => {
  const { world, budget, until } = await begin(t);
  const large = randomBytes(8_000_000);
  const path = `/v2/${repository}/blobs/${await world.pushBlob(repository, large)}`;
  const socket = await world.connect();
  const headers = { range: "bytes=7-" };
  const [slow] = await once(get({ path, headers, createConnection: () => socket }), "response");
  const other = await budget.take("download", budget.bytes * 0.75);
  assert.equal(budget.usedBytes, budget.bytes * 0.75 + rangedMemoryBytes);
  // The response reads ranges at first, and a stream again once the memory is free.
  const received = buffer(slow);
  await until(() => socket.bytesRead > 6_000_000);
  other.release();
  assert.ok((await received).equals(large.subarray(7)));
  await until(() => budget.usedBytes === 0);
});

test("a small blob passes the queue of its own project", async (t) => {
  const { world, spendFor } = await begin(t);
  const digest = await world.pushBlob(repository, layer.subarray(0, 20_000));
  await spendFor("library");
  await world.expect(200, "GET", `/v2/${repository}/blobs/${digest}`);
});
