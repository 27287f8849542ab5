// A pessimistic transaction that fails to lock a key and continues without it.

import assert from "node:assert/strict";
import { test } from "node:test";
import { withSimulatedCluster } from "../testing/simulated-cluster.ts";

for (const wanted of [["busy"], ["b", "busy"]]) {
  test(`client: an acknowledged commit persists after a failed lock of ${wanted}`, () =>
    withSimulatedCluster({ borders: ["m"] }, async (cluster) => {
      const { client, pass, world } = cluster;
      const holder = await client.begin({ pessimistic: true });
      await holder.lock(["busy"]);
      const process = world.process("dies");
      const transaction = await (await cluster.connect(process)).begin({ pessimistic: true });
      await assert.rejects(transaction.lock(wanted), { code: "locked" });
      await transaction.lock(["a", "z"]);
      for (const key of ["a", "z"]) transaction.put(key, "1");
      await transaction.commit();
      // From here on no request of its client reaches the stores, including those in flight.
      cluster.stop();
      process.kill();
      await pass(100);
      await cluster.start();
      await holder.rollback();
      await pass(60_000);
      const values = await (await client.begin()).getMany(["a", "z"]);
      assert.deepEqual(values.map(String), ["1", "1"]);
    }));
}

test("client: a key whose lock has failed can be written when it is free", () =>
  withSimulatedCluster({}, async ({ client }) => {
    const holder = await client.begin({ pessimistic: true });
    await holder.lock(["busy"]);
    const transaction = await client.begin({ pessimistic: true });
    await assert.rejects(transaction.lock(["a", "busy"]), { code: "locked" });
    await holder.rollback();
    transaction.put("busy", "1");
    await transaction.commit();
    assert.equal(String(await (await client.begin()).get("busy")), "1");
  }));
