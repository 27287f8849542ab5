import { equal, ok } from "node:assert/strict";
import type { ServerResponse } from "node:http";
import { Writable } from "node:stream";
import { test } from "node:test";
import { createChunkRelease } from "@sampan/env/chunk-release";
import { MemoryBudget } from "@sampan/env/memory";
import { createSimulatedWorld } from "@sampan/env/simulated";
import { sendStream } from "./stream-responses.ts";

const KiB = 1024;

test("a client that speeds up gets a stream again while a job holds most of the memory", async () => {
  const world = createSimulatedWorld(1);
  const { clock } = world.env;
  const budget = new MemoryBudget(clock, 2048 * KiB);
  budget.charge("job", budget.bytes);
  const bytes = 8192 * KiB;
  const opened: number[] = [];
  async function* zeros(count: number) {
    opened.push(count);
    yield Buffer.alloc(count);
  }
  let received = 0;
  const client = new Writable({
    write(part: Buffer, _, done) {
      clock.timer(received === 0 ? 1_500 : 10, () => done());
      received += part.length;
    },
  });
  const sent = sendStream(
    { clock, budget, chunks: createChunkRelease() },
    client as ServerResponse,
    {
      type: "stream",
      bytes,
      open: async () => zeros(bytes),
      reopen: async ({ start, end }) => zeros(end - start),
    },
    { owner: "library", admitted() {}, opened() {} },
  );
  const other = budget.take("download", 400 * KiB).then((grant) => grant.release());
  await world.drive(Promise.all([sent, other]));
  equal(received, bytes);
  equal(opened[1], 64 * KiB);
  ok((opened.at(-1) ?? 0) > bytes / 2);
});
