import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate } from "node:timers/promises";
import { createRequestBatches } from "./request-batch.ts";

test("the requests of one turn continue together and in order, after that turn", async () => {
  const join = createRequestBatches();
  const steps: string[] = [];
  const serve = async (name: string) => {
    await join();
    steps.push(`handle ${name}`);
    await Promise.resolve();
    steps.push(`send ${name}`);
  };
  const first = serve("a");
  // Node runs the microtasks between the reads of two connections.
  for (let microtask = 0; microtask < 10; microtask += 1) await Promise.resolve();
  await Promise.all([first, serve("b")]);
  assert.deepEqual(steps, ["handle a", "handle b", "send a", "send b"]);
});

test("a request that comes after a batch starts the next one", async () => {
  const join = createRequestBatches();
  const first = join();
  await first;
  const second = join();
  assert.notEqual(second, first);
  assert.equal(await Promise.race([second.then(() => "batch"), setImmediate("later")]), "batch");
});
