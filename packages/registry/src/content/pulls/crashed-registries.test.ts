import { deepEqual, match } from "node:assert/strict";
import { test } from "node:test";
import { runLoops } from "../../base/meta/loop-runner.ts";
import { withMeta } from "../../base/meta/testing/meta-world.ts";
import { listCounters, readPullLoss } from "./counters.store.ts";
import { createPullsFeature } from "./feature.ts";

test("the records of crashed registries go, and their pulls count as lost", () =>
  withMeta({}, async ({ env, calm: store, read }) => {
    const create = (instance: string) => createPullsFeature(env, { store }, { instance });
    for (let n = 0; n < 9; n += 1) await create(`crashed-${n}`).counter.open();
    const stop = new AbortController();
    const loops = ["a", "b"].flatMap((instance) => create(instance).loops ?? []);
    const running = runLoops(env, loops, stop.signal);
    await env.clock.sleep(11 * 60_000);
    const left = (await read(listCounters)).map(({ instance }) => instance);
    stop.abort();
    await running;
    deepEqual(left, ["a", "b"]);
    match((await read(readPullLoss))?.reason ?? "", /crashed-/);
  }));
