// A registry on S3 whose memory budget is spent.

import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { tmpdir } from "node:os";
import { type TestContext, test } from "node:test";
import { overdraftsMax, setMemoryBudget } from "@sampan/env/memory";
import { startS3World } from "../blobs/testing/s3-world.ts";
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

test("stalled uploads delay no pull, and return their memory when they hang up", async (t) => {
  const { world, budget, path, until } = await begin(t);
  const stall = async () => {
    const upload = await world.begin(repository);
    const socket = await world.connect();
    socket.write(`PATCH ${upload} HTTP/1.1\r\nHost: x\r\nContent-Length: 9000000\r\n\r\n`);
    socket.write(layer);
    return socket;
  };
  const sockets = await Promise.all(Array.from({ length: 6 + overdraftsMax.perOwner }, stall));
  await until(() => budget.usage("upload").waiting >= 3);
  assert.ok((await world.expect(200, "GET", path)).body.equals(layer));
  const queued = world.pushBlob(repository, layer.subarray(1));
  for (const socket of sockets) socket.destroy();
  await queued;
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
