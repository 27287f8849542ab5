// The health report of a simulated PD whose stores and members fail.

import { deepEqual, equal } from "node:assert/strict";
import { test } from "node:test";
import { createSimulatedWorld } from "@sampan/env/simulated";
import { supportedFeatures } from "../core/features.ts";
import { createMemoryEngine } from "../engine/memory.ts";
import { createPlacementDriver } from "../pd/pd.ts";
import { PD } from "../proto/pdpb.ts";
import { routes } from "../rpc/routes.ts";
import { openClient } from "./client.ts";
import { createHandlerTransport } from "./testing/handler-transport.ts";
import { first } from "./testing/replicated-cluster.ts";

test("reports disks, leaders, disconnected stores and a lost quorum", async () => {
  const world = createSimulatedWorld(1);
  const { env } = world;
  const run = async (): Promise<void> => {
    const leader = { name: "pd-1", memberId: 1n, clientUrls: ["http://pd-1:2379"] };
    const stopped = { name: "pd-2", memberId: 2n, clientUrls: ["http://pd-2:2379"] };
    const pd = await createPlacementDriver(env, {
      engine: createMemoryEngine(env, {}),
      clientUrls: leader.clientUrls,
      members: () => ({ all: [leader, stopped], leader, absent: new Set() }),
      placement: { replicas: 3 },
    });
    await pd.report([first], 1);
    for (const id of [1, 2, 3]) {
      await pd.register({ id, address: `store-${id}:20160`, statusAddress: "", labels: {} });
      await pd.beat(id);
    }
    const served = routes(PD, pd.handlers.PD);
    const transport = createHandlerTransport((at) => (at === "pd-1:2379" ? served : null));
    const client = await openClient(env, { transport }, { endpoints: ["pd-1:2379"] });

    await env.clock.sleep(30_000);
    const heartbeat = {
      header: { clusterId: pd.clusterId },
      supportedFeatures: [...supportedFeatures],
    };
    const wire = transport.connect("pd-1:2379").client(PD);
    await wire.StoreHeartbeat({
      ...heartbeat,
      stats: { storeId: 1n, capacity: 100n, available: 40n },
    });
    // A store may report no disk.
    await wire.StoreHeartbeat({ ...heartbeat, stats: { storeId: 2n } });
    const { members, regions, stores } = await client.health();
    deepEqual(
      members.map(({ isReachable }) => isReachable),
      [true, false],
    );
    deepEqual(
      stores.map((store) => [store.state, store.regions, store.leaders, store.disk]),
      [
        ["up", 1, 1, { capacity: 100, available: 40 }],
        ["up", 1, 0, null],
        ["disconnected", 1, 0, null],
      ],
    );
    deepEqual(regions, { count: 1, withoutQuorum: 0, isComplete: true });

    await env.clock.sleep(30_000);
    await pd.beat(1);
    equal((await client.health()).regions.withoutQuorum, 1);
    await client.close();
    await pd.close();
  };
  await world.drive(run());
});
