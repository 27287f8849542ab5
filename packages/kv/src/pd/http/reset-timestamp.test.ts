import assert from "node:assert/strict";
import { test } from "node:test";
import { createSimulatedWorld } from "@sampan/env/simulated";
import { composeTimestamp, physicalMs } from "../../core/index.ts";
import { createMemoryEngine } from "../../engine/memory.ts";
import { createPlacementDriver } from "../pd.ts";

test("PD moves timestamps forward only as requested, and heartbeat times move with them", () => {
  const world = createSimulatedWorld(1);
  const run = async (): Promise<void> => {
    const engine = createMemoryEngine(world.env, {});
    const placement = { replicas: 3 };
    const pd = await createPlacementDriver(world.env, { engine, clientUrls: [], placement });
    const reset = async (body: unknown) => {
      const request = { method: "POST", path: "/pd/api/v1/admin/reset-ts" };
      return (await pd.page({ ...request, body: JSON.stringify(body) })).status;
    };
    const nowMs = physicalMs(await pd.timestamp());
    const inHours = (hours: number) => composeTimestamp(nowMs + hours * 3_600_000, 0);
    for (const body of [null, { tso: 1 }, { tso: "-1" }, { tso: "9".repeat(19) }]) {
      assert.equal(await reset(body), 400);
    }
    // Nanoseconds since 1970 would overflow an int64, as which PD reports heartbeats.
    const overflowing = composeTimestamp(Date.UTC(2263, 0), 0);
    assert.equal(await reset({ tso: `${overflowing}`, "force-use-larger": true }), 400);
    assert.equal(await reset({ tso: "1" }), 403);
    assert.equal(await reset({ tso: `${inHours(25)}` }), 403);
    assert.equal(await reset({ tso: "1", "force-use-larger": true }), 200);
    assert.ok((await pd.timestamp()) < inHours(1));

    assert.equal(await reset({ tso: `${inHours(1)}` }), 200);
    assert.ok((await pd.timestamp()) > inHours(1));
    await pd.register({ id: 1, address: "store.test:1", statusAddress: "", labels: {} });
    await pd.beat(1);
    const request = { header: { clusterId: pd.clusterId } };
    const found = await pd.handlers.PD.GetAllStores?.(request as never, new AbortController());
    const heartbeatNs = found?.stores?.[0]?.lastHeartbeat ?? 0n;
    assert.ok(Number(heartbeatNs / 1_000_000n) >= physicalMs(inHours(1)));
  };
  return world.drive(run());
});
