import assert from "node:assert/strict";
import { test } from "node:test";
import { IoError } from "@sampan/env";
import { createSimulatedWorld } from "@sampan/env/simulated";
import type { Transport } from "../transport.ts";
import { Backoffer } from "./backoffer.ts";
import type { Placement } from "./placement.ts";
import { Stores } from "./stores.ts";

test("stores: a connection that is neither accepted nor refused is replaced", async () => {
  const world = createSimulatedWorld(1);
  const { env } = world;
  let isConnecting = true;
  let closed = 0;
  const transport: Transport = {
    connect: () => ({
      client: () => assert.fail("no call is made"),
      isConnecting: () => isConnecting,
      close: () => void closed++,
    }),
  };
  const placement = { ask: async () => ({ store: { address: "store.test:1" } }) };
  const stores = new Stores(env, { transport, placement: placement as unknown as Placement });
  const useFor = async (seconds: number): Promise<void> => {
    for (let second = 0; second < seconds; second++) {
      await stores.connection(1n, new Backoffer(env, { forMs: 1_000 }));
      await env.clock.sleep(1_000);
    }
  };
  await world.drive(useFor(2));
  assert.equal(closed, 0);
  await world.drive(useFor(4));
  assert.equal(closed, 1);
  isConnecting = false;
  await world.drive(useFor(10));
  assert.equal(closed, 1);
});

test("stores: a store that has not registered yet is an error that requests retry", async () => {
  const { env } = createSimulatedWorld(1);
  const transport: Transport = { connect: () => assert.fail("there is no address") };
  const refusal = new IoError("refused", "invalid store ID 2, not found");
  const placement = { ask: () => Promise.reject(refusal) };
  const stores = new Stores(env, { transport, placement: placement as unknown as Placement });
  const connecting = stores.connection(2n, new Backoffer(env, { forMs: 1_000 }));
  await assert.rejects(connecting, { code: "store-gone" });
});
