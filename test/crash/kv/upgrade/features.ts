// Checks that merges, placement rules and stale reads are off while one node is old, and work
// afterwards.

import assert from "node:assert/strict";
import { setTimeout as sleep } from "node:timers/promises";
import { createGrpcTransport, type KvClient } from "@sampan/kv/client";
import { tikvpb } from "@sampan/kv/proto";
import { run } from "../../../clients/command.ts";
import { launcher } from "../../registry/server.ts";
import type { LocalCluster } from "../cluster.ts";
import { callPd, until } from "./nodes.ts";

type Features = readonly { readonly enabled: boolean; readonly waitingFor: readonly string[] }[];

const splitKeys = ["empty/1", "empty/2", "empty/3", "empty/4", "empty/5"];
const rule = { group_id: "pd", id: "default", start_key: "", end_key: "", role: "voter", count: 3 };
/** How long the mixed cluster is given to misbehave: enough to measure and merge a region. */
const mixedMs = 4_000;

export async function makeEmptyRegions(cluster: LocalCluster, client: KvClient): Promise<void> {
  await client.regions("raw").split(splitKeys);
  await until(
    "PD knows the empty regions",
    async () => (await regionCount(cluster)) > splitKeys.length,
  );
  await cluster.placed();
}

/** `old` is the name of a node that still runs the previous release. */
export async function checkFeaturesOff(cluster: LocalCluster, old: string): Promise<void> {
  // An old leader would have nothing to refuse. The middle member is upgraded in every order.
  const heir = cluster.pdMembers[1];
  await until("an upgraded PD leader waits for the old node", async () => {
    if ((await cluster.pdLeader()) !== heir)
      await callPd(cluster, "POST", `leader/transfer/${heir?.name}`);
    const features = (await cluster.page("features")) as Features;
    return features.every(({ enabled, waitingFor }) => !enabled && waitingFor.includes(old));
  });
  const pd = cluster.endpoints.join(",");
  const [status] = await Promise.all([
    run(process.execPath, [launcher(), "kv", "cluster", "status", "--pd", pd]),
    sleep(mixedMs),
  ]);
  assert.match(status, new RegExp(`^merge +.*${old}`, "m"));
  const refused = await callPd(cluster, "POST", "config/rule", rule);
  assert.equal(refused.status, 412);
  assert.match(await refused.text(), new RegExp(`placement-rules is not enabled.*${old}`));
  assert.ok((await regionCount(cluster)) > splitKeys.length, "regions merged in a mixed cluster");
  assert.deepEqual(
    await safeTimestamps(cluster),
    [0n, 0n, 0n],
    "a mixed cluster offers stale reads",
  );
}

export async function checkFeaturesOn(cluster: LocalCluster, client: KvClient): Promise<void> {
  await until("all features are enabled", async () => {
    return ((await cluster.page("features")) as Features).every(({ enabled }) => enabled);
  });
  await until(
    "a rule is accepted",
    async () => (await callPd(cluster, "POST", "config/rule", rule)).ok,
  );
  await until(
    "the empty regions merge",
    async () => (await regionCount(cluster)) < splitKeys.length,
  );
  const transaction = await client.begin();
  transaction.put("upgraded", "yes");
  await transaction.commit();
  const timestamp = await client.timestamp();
  await until("every store serves stale reads", async () => {
    return (await safeTimestamps(cluster)).every((safeTs) => safeTs >= timestamp);
  });
  const snapshot = await client.staleSnapshot({ timestamp });
  assert.equal(`${await snapshot.get("upgraded")}`, "yes");
}

async function regionCount(cluster: LocalCluster): Promise<number> {
  return (await cluster.leaders()).length;
}

function safeTimestamps({ stores }: LocalCluster): Promise<readonly bigint[]> {
  const transport = createGrpcTransport();
  return Promise.all(
    stores.map(async ({ host, port }) => {
      const connection = transport.connect(`${host.address}:${port}`);
      const asked = connection.client(tikvpb.Tikv).GetStoreSafeTS({});
      return (await asked.finally(() => connection.close())).safeTs;
    }),
  );
}
