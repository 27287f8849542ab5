// Keyspaces and the meta storage on a three-member PD that loses its leader.

import assert from "node:assert/strict";
import { test } from "node:test";
import { Driver } from "../proto/driverpb.ts";
import { Keyspace } from "../proto/keyspacepb.ts";
import { MetaStorage } from "../proto/meta-storagepb.ts";
import { openPdClient } from "./pd-client.ts";
import { type PdCluster, withPdCluster } from "./testing/pd-cluster.ts";

/** Waits until a leader serves, and connects to it. */
async function reachLeader(cluster: PdCluster) {
  const link = openPdClient(cluster.world.env, cluster.transport(), cluster);
  const { header } = await link.reach(({ header, pd }, signal) =>
    pd.GetMinTS({ header }, { signal }),
  );
  link.close();
  const { leader } = cluster;
  assert.ok(leader && header);
  const connection = cluster.transport().connect(cluster.addressOf(leader.name));
  return { leader, connection, header: { clusterId: header.clusterId } };
}

test("PD members: the next leader has the keyspaces, and does not reuse their IDs", () =>
  withPdCluster(1, async (cluster) => {
    await cluster.start(["pd-1", "pd-2", "pd-3"]);
    const post = { method: "POST", path: "/pd/api/v2/keyspaces" };
    const first = await reachLeader(cluster);
    await first.connection.client(Driver).Page({ ...post, body: '{"name":"a"}' });
    cluster.stop(first.leader);
    const { connection, header } = await reachLeader(cluster);
    await connection.client(Driver).Page({ ...post, body: '{"name":"b"}' });
    const { keyspaces } = await connection.client(Keyspace).GetAllKeyspaces({ header });
    assert.equal(keyspaces.map(({ id, name }) => `${id}=${name}`).join(" "), "0=DEFAULT 1=a 2=b");
  }));

test("PD members: a client that looks for microservices finds none", () =>
  withPdCluster(1, async (cluster) => {
    await cluster.start(["pd-1"]);
    const { connection, header } = await reachLeader(cluster);
    const range = { key: Buffer.from("/ms/"), rangeEnd: Buffer.from("/ms0") };
    const found = await connection.client(MetaStorage).Get(range);
    assert.deepEqual([found.header?.clusterId, found.kvs], [header.clusterId, []]);
  }));
