// No replica of a partly restored cluster serves clients.

import assert from "node:assert/strict";
import { test } from "node:test";
import { withReplicatedCluster } from "../client/testing/replicated-cluster.ts";
import { openClusterAccess } from "./cluster-access.ts";
import { claimCluster, deleteMarks, notifyStores } from "./restore-target.ts";
import { writeTransactionalRows } from "./transactional-rows.ts";

const { signal } = new AbortController();
const unfinished = { code: "unavailable", message: /restore is unfinished/ };

for (const trigger of ["notification", "first write", "poll"] as const) {
  test(`after the ${trigger}, stores reject clients across failovers until the restore ends`, () =>
    withReplicatedCluster(1, async (cluster) => {
      cluster.network.isCalm = true;
      const { env } = cluster.world;
      const client = await cluster.connect();
      const read = async () => await (await client.begin()).get("k");
      assert.equal(await read(), null);
      const transport = cluster.transport();
      const access = await openClusterAccess(env, { transport }, { endpoints: ["pd.test:2379"] });
      const key = Buffer.from("k");
      const rows = [{ kind: "transactional", key, value: key, expiresAtS: 0n }] as const;

      await claimCluster(env, access, "one");
      if (trigger === "notification") await notifyStores(env, access, signal);
      else if (trigger === "poll") await env.clock.sleep(11_000);
      else await writeTransactionalRows(env, access, rows, signal);
      await assert.rejects(read(), unfinished);
      const back = cluster.losePower((await cluster.leader()) ?? assert.fail(), 5_000);
      await assert.rejects(read(), unfinished);
      await back;
      assert.equal((await client.status()).apiVersion, "v1");

      await writeTransactionalRows(env, access, rows, signal);
      await deleteMarks(env, access, { backupId: "one", records: Number.POSITIVE_INFINITY });
      assert.deepEqual(await read(), key);
      await access.close();
      await client.close();
    }));
}
