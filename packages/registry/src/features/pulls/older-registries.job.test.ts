// A registry stages uploads only while no registry of 0.3.0 runs on its store.

import assert from "node:assert/strict";
import { setMaxListeners } from "node:events";
import { test } from "node:test";
import { createMemoryBlobs } from "../../blobs/memory.ts";
import { overriding } from "../../blobs/overriding.ts";
import { listUploadsOlder } from "../../content/uploads/uploads.ts";
import type { DistributionRequest } from "../../distribution/request.ts";
import { value, withMeta } from "../../meta/testing/meta-world.ts";
import { createRegistry } from "../../registry.ts";
import { checkIn, readFlushRequest } from "./counters.store.ts";
import { createPullCounter } from "./pulls.job.ts";

const post: DistributionRequest = {
  method: "POST",
  path: "/v2/library/app/blobs/uploads/",
  query: "",
  headers: {},
  origin: "",
  clientAddress: null,
  body: { bytes: 0, drain: async () => undefined },
};

test("uploads are staged from the start, except while a registry of 0.3.0 responds", () =>
  withMeta({}, async ({ env, calm: store, read }) => {
    const { clock } = env;
    const registry = createRegistry(
      env,
      { store, blobs: overriding(createMemoryBlobs(env), { isRemote: true }) },
      {
        version: "1",
        externalUrl: null,
        auth: "none",
        uploadExpiryMs: 3_600_000,
        graceMs: 60_000,
        instance: "new",
        hashWorkers: 0,
      },
    );
    async function stages(): Promise<boolean> {
      const startedMs = clock.now();
      const { distribution } = registry;
      const reply = await distribution.answer(distribution.match(post.method, post.path), post);
      assert.equal(reply.status, 202);
      const page = { beforeMs: Number.POSITIVE_INFINITY, after: null, limit: 20 };
      const { uploads } = await read((reader) => listUploadsOlder(reader, page));
      await clock.sleep(1);
      return uploads.some((each) => each.startedMs >= startedMs && each.staged !== undefined);
    }
    /** Answers the last flush request as 0.3.0 does, and waits until that is noticed. */
    async function respond(isLast = false): Promise<void> {
      const record = {
        instance: "old",
        process: "1",
        writes: 0,
        request: await read(readFlushRequest),
      };
      value(
        await checkIn(store, {
          record,
          writesBefore: 0,
          dropped: null,
          isLast,
          nowMs: clock.now(),
        }),
      );
      await clock.sleep(3_000);
    }
    await createPullCounter(env, { store }, { instance: "also new" }).open();
    assert.equal(await stages(), false, "before the first check");
    await registry.ready();
    assert.equal(await stages(), true, "at the start");
    const stop = new AbortController();
    setMaxListeners(0, stop.signal);
    const running = registry.run(stop.signal);
    await respond();
    assert.equal(await stages(), false, "after its start");
    await clock.sleep(16_000);
    assert.equal(await stages(), true, "while it is silent");
    await respond();
    assert.equal(await stages(), false, "after it has responded");
    await respond(true);
    assert.equal(await stages(), true, "after it has stopped");
    stop.abort();
    await running;
    await registry.close();
  }));
