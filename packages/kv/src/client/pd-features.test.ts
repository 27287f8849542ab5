// Features in a replicated PD. An older member is simulated by removing the features from its
// messages.

import assert from "node:assert/strict";
import { test } from "node:test";
import { supportedFeatures } from "../core/index.ts";
import { openPdClient } from "./pd-client.ts";
import { type PdCluster, type TestMember, withPdCluster } from "./testing/pd-cluster.ts";

/** Makes all members see `old` as an older release, until the returned function is called. */
function rollBack(cluster: PdCluster, old: TestMember): () => void {
  let isOld = true;
  for (const { member } of cluster.members) {
    assert.ok(member !== null);
    const id = member.members.find(({ name }) => name === old.name)?.id;
    const receive = member.receive.bind(member);
    member.receive = (envelope) => {
      receive(isOld && envelope.message.from === id ? { ...envelope, features: [] } : envelope);
    };
  }
  return () => {
    isOld = false;
  };
}

test("an older PD member holds features back, and is shut out once they are enabled", async () => {
  await withPdCluster(1, async (cluster) => {
    const { env } = cluster.world;
    await cluster.start(["pd-1", "pd-2", "pd-3"]);
    await env.clock.sleep(5_000);
    const link = openPdClient(env, cluster.transport(), cluster);
    const register = async () => {
      await env.clock.sleep(5_000);
      const { enabledFeatures } = await link.reach(({ header, pd }, signal) => {
        const store = { id: 1n, address: "store-1:20160" };
        return pd.PutStore({ header, store, supportedFeatures }, { signal });
      });
      return enabledFeatures;
    };
    const leader = cluster.leader?.member;
    const old = cluster.members.find(({ member }) => member !== leader);
    assert.ok(leader && old);
    const upgrade = rollBack(cluster, old);
    assert.deepEqual(await register(), []);
    upgrade();
    assert.deepEqual(await register(), supportedFeatures);

    const joining = { name: "pd-4", url: "http://pd-4.test:2379", supportedFeatures: [] };
    assert.match((await leader.join(joining)).refusal ?? "", /PD member pd-4 runs a release that/);
    rollBack(cluster, old);
    await env.clock.sleep(5_000);
    assert.deepEqual([...leader.asTold.absent], [old.name]);
    await leader.handOver(old.name);
    await env.clock.sleep(10_000);
    assert.ok(cluster.leader !== null && cluster.leader !== old);
    link.close();
  });
});
