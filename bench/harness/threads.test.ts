import assert from "node:assert/strict";
import { once } from "node:events";
import { test } from "node:test";
import { Worker } from "node:worker_threads";
import { waitFor } from "#harness/wait";
import { watchThreads } from "./threads.ts";

const skip = process.platform !== "linux" && "needs Linux";

test("a thread that starts and exits during the watch stays the busiest", { skip }, async (t) => {
  const watch = watchThreads([process.pid]);
  const worker = new Worker("for (;;);", { eval: true });
  t.after(() => worker.terminate());
  await once(worker, "online");
  const running = await waitFor("a busy worker", () => watch.sample(), {
    until: ({ busiest, main }) => busiest > main + 0.1,
  });
  await worker.terminate();
  assert.ok(watch.sample().busiest >= running.busiest);
});
