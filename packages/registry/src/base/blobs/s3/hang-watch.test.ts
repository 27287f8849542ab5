import assert from "node:assert/strict";
import { test } from "node:test";
import { errorCode } from "@sampan/env";
import { createSimulatedWorld } from "@sampan/env/simulated";
import { beginUpload, startS3World } from "../testing/s3-world.ts";
import { HangWatch } from "./hang-watch.ts";

const timeoutMs = 30_000;

/** S3 answers after `latencyMs`, in simulated time. */
function simulate(latencyMs: number) {
  const world = createSimulatedWorld(1);
  const { clock } = world.env;
  const s3 = { latencyMs, outcomes: [] as string[] };
  async function send(): Promise<void> {
    const { latencyMs } = s3;
    await clock.sleep(Math.min(latencyMs, timeoutMs));
    if (latencyMs > timeoutMs) throw Object.assign(new Error("idle"), { name: "TimeoutError" });
  }
  const watch = new HangWatch(clock, send, 5_000);
  async function requestAndWait(ms: number): Promise<void> {
    void watch.run(send).then(
      () => s3.outcomes.push("ok"),
      (error: unknown) => s3.outcomes.push(errorCode(error) ?? "timeout"),
    );
    await world.runUntil(world.nowMs() + ms);
  }
  return { s3, requestAndWait };
}

for (const latencyMs of [10, 20_000]) {
  test(`requests fail at once while S3 hangs, and pass when it answers in ${latencyMs} ms`, async () => {
    const { s3, requestAndWait } = simulate(Number.POSITIVE_INFINITY);
    await requestAndWait(8_001);
    await requestAndWait(1);
    assert.deepEqual(s3.outcomes, ["unavailable"]);
    s3.latencyMs = latencyMs;
    await requestAndWait(latencyMs === 10 ? 1_100 : 2 * timeoutMs);
    await requestAndWait(latencyMs + 1);
    assert.equal(s3.outcomes.at(-1), "ok");
  });
}

test("a slow S3 fails no request", async () => {
  for (const [latencyMs, everyMs] of [
    [7_000, 2_000],
    [25_000, 25_001],
  ] as const) {
    const { s3, requestAndWait } = simulate(latencyMs);
    for (let count = 0; count < 10; count++) await requestAndWait(everyMs);
    assert.deepEqual(new Set(s3.outcomes), new Set(["ok"]));
  }
});

test("the blob store stops sending to a hung S3, and resumes", async (context) => {
  const world = await startS3World(context);
  // A busy machine may miss so short a timeout even while S3 answers.
  const open = () => world.open({ idleTimeoutMs: 1_000 });
  const blobs = await open().catch(open).catch(open);
  const { promise: until, resolve: release } = Promise.withResolvers<void>();
  world.s3.fault = () => ({ type: "hold", until });
  const write = () => beginUpload(blobs, Buffer.from("a layer"));
  await assert.rejects(write(), { code: "unavailable", message: /S3 does not respond/ });
  release();
  while ((await write().catch(() => null)) === null) await new Promise(setImmediate);
});

test("a rejected key makes the blob store unavailable", async (context) => {
  const world = await startS3World(context);
  const blobs = await world.open();
  const location = await beginUpload(blobs, Buffer.from("a layer"));
  for (const [status, code] of [
    [403, "InvalidAccessKeyId"],
    [403, "SignatureDoesNotMatch"],
    [400, "ExpiredToken"],
  ] as const) {
    world.s3.fault = () => ({ type: "refuse", status, code });
    await assert.rejects(blobs.open(location), { code: "unavailable" });
    if (status === 403) await assert.rejects(blobs.stat(location), { code: "unavailable" });
  }
});
