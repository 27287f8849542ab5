// The limits of the feed's service.

import assert from "node:assert/strict";
import { test } from "node:test";
import { Channel } from "@sampan/env/async";
import { createSimulatedWorld } from "@sampan/env/simulated";
import type { FollowRequest } from "../../proto/feedpb.ts";
import type { ChangeFeed } from "./change-feed.ts";
import { createFeedHandlers } from "./feed-service.ts";

/** Calls a service whose feed takes `eventMs` for each event, with values of these sizes. */
function call(eventMs: number, sizes: readonly number[]) {
  const world = createSimulatedWorld(1);
  const state = { checkpoints: [] as bigint[], isReleased: false };
  const version = { key: Buffer.of(1), startTs: 1n, commitTs: 2n };
  const changes = sizes.map((size) => ({ ...version, value: Buffer.alloc(size) }));
  const feed: ChangeFeed = {
    async *follow({ checkpoint }) {
      try {
        for (;;) {
          state.checkpoints.push(checkpoint());
          await world.env.clock.sleep(eventMs);
          yield { type: "changes", changes };
        }
      } finally {
        state.isReleased = true;
      }
    },
  };
  const gate = { refusal: async () => null };
  const { Follow } = createFeedHandlers(world.env, { feed, gate, clusterId: 1n });
  const requests = new Channel<FollowRequest>();
  const client = new AbortController();
  const responses = (Follow ?? assert.fail())(requests, client)[Symbol.asyncIterator]();
  /** Returns the number of changes in the next response, or null at the end. */
  async function ask(checkpoint = 0n): Promise<number | null> {
    requests.push({ clusterId: 1n, checkpoint, readsDeletions: false, readsIdle: false });
    const next = await world.drive(responses.next());
    return next.done === true ? null : (next.value.changes?.length ?? 0);
  }
  return { ask, client, state, pass: (ms: number) => world.drive(world.env.clock.sleep(ms)) };
}

test("a large event is divided, and the next is read only on request", async () => {
  const { ask, pass, state } = call(0, [400_000, 400_000, 400_000, 2_000_000, 1]);
  assert.deepEqual([await ask(5n), await ask(7n), await ask(), await ask()], [2, 1, 1, 1]);
  await pass(60_000);
  assert.deepEqual(state, { checkpoints: [5n], isReleased: false });
  await ask();
  assert.deepEqual(state.checkpoints, [5n, 7n]);
});

test("a quiet feed sends heartbeats, and loses no event between them", async () => {
  const { ask, state } = call(5_000, [1]);
  assert.deepEqual([await ask(), await ask(), await ask()], [0, 0, 1]);
  assert.equal(state.checkpoints.length, 1);
});

for (const how of ["cancels", "stops asking"]) {
  test(`the feed is released if the client ${how}`, async () => {
    const { ask, client, pass, state } = call(0, [1]);
    await ask();
    if (how === "cancels") client.abort();
    await pass(how === "cancels" ? 1 : 11 * 60_000);
    assert.ok(state.isReleased);
    assert.equal(await ask(), null);
  });
}
