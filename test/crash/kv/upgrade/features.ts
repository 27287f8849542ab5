// Checks that the features that a release lacks are off while one node runs it, and that all work
// afterwards.

import assert from "node:assert/strict";
import { setTimeout as sleep } from "node:timers/promises";
import { createGrpcTransport, type KvClient } from "@sampan/kv/client";
import { etcdserverpb, tikvpb } from "@sampan/kv/proto";
import { supportedFeatures } from "@sampan/kv/store";
import type { ReleasedVersion } from "../../../clients/swarm/released.ts";
import { run } from "../../../harness/command.ts";
import { waitFor } from "../../../harness/wait.ts";
import { launcher } from "../../registry/server.ts";
import type { LocalCluster } from "../cluster.ts";
import { callPd, polling } from "./nodes.ts";

type Features = readonly {
  readonly name: string;
  readonly enabled: boolean;
  readonly waitingFor: readonly string[];
}[];

const since020 = ["merge", "placement-rules", "stale-read"];
const since030 = [...since020, "rule-groups", "etcd"];
const since040 = [...since030, "schedule-settings", "flashback"];
const featuresOf: Readonly<Record<ReleasedVersion, readonly string[]>> = {
  "0.1.0": [],
  "0.2.0": since020,
  "0.3.0": since030,
  "0.4.0": since040,
  "0.5.0": since040,
  "0.6.0": [...since040, "table-files", "range-deletions", "idle-regions"],
};
const group = { id: "upgrade", index: 1 };
const etcdKey = Buffer.from("/upgrade");
const splitKeys = ["empty/1", "empty/2", "empty/3", "empty/4", "empty/5"];
const rule = { group_id: "pd", id: "default", start_key: "", end_key: "", role: "voter", count: 3 };
/** How long the mixed cluster is given to misbehave: enough to measure and merge a region. */
const mixedMs = 4_000;
const wakeEveryMs = 5_000;

/** Returns true if an upgraded cluster enables a feature that the release lacks. */
export function lacksFeatures(version: ReleasedVersion): boolean {
  return supportedFeatures.some((name) => !featuresOf[version].includes(name));
}

export async function makeEmptyRegions(cluster: LocalCluster, client: KvClient): Promise<void> {
  await client.regions("raw").split(splitKeys);
  await waitFor(
    "PD to list the empty regions",
    async () => (await regionCount(cluster)) > splitKeys.length,
    polling,
  );
  await cluster.placed();
}

export async function whileEmptyRegionsAreAwake(
  client: KvClient,
  work: Promise<void>,
): Promise<void> {
  const ended = work.then(() => true);
  while (!(await Promise.race([ended, sleep(wakeEveryMs, false)]))) {
    await Promise.all(["empty/0", ...splitKeys].map((key) => client.raw.delete(key)));
  }
}

/** `old` is the name of a node that still runs the previous release. */
export async function checkFeaturesOff(
  cluster: LocalCluster,
  old: string,
  version: ReleasedVersion,
): Promise<void> {
  // An old leader would have nothing to refuse. The middle member is upgraded in every order.
  const heir = cluster.pdMembers[1];
  await waitFor(
    "an upgraded PD leader to wait for the old node",
    async () => {
      if ((await cluster.pdLeader()) !== heir) {
        // The leader skips a transfer to a member that has not caught up since its restart.
        await callPd(cluster, "POST", `leader/transfer/${heir?.name}`);
        return false;
      }
      const features = (await cluster.page("features")) as Features;
      return features.every(({ enabled, name, waitingFor }) =>
        featuresOf[version].includes(name) ? enabled : !enabled && waitingFor.includes(old),
      );
    },
    polling,
  );
  if (featuresOf[version].includes("etcd")) return await checkTidbFeatures(cluster);
  const pd = cluster.endpoints.join(",");
  const [status] = await Promise.all([
    run(process.execPath, [launcher(), "kv", "cluster", "status", "--pd", pd]),
    sleep(mixedMs),
  ]);
  const refusal = (feature: string) => new RegExp(`${feature} is not enabled.*${old}`);
  const refuses = async (path: string, value: object, feature: string): Promise<void> => {
    const response = await callPd(cluster, "POST", path, value);
    assert.equal(response.status, 412);
    assert.match(await response.text(), refusal(feature));
  };
  assert.match(status, new RegExp(`^etcd +.*${old}`, "m"));
  await assert.rejects(putEtcdKey(cluster), refusal("etcd"));
  await refuses("config/rule_group", group, "rule-groups");
  if (version !== "0.1.0") return;
  await refuses("config/rule", rule, "placement-rules");
  assert.ok((await regionCount(cluster)) > splitKeys.length, "regions merged in a mixed cluster");
  assert.deepEqual(
    await safeTimestamps(cluster),
    [0n, 0n, 0n],
    "a mixed cluster offers stale reads",
  );
}

export async function checkFeaturesOn(cluster: LocalCluster, client: KvClient): Promise<void> {
  await waitFor(
    "all features to be enabled",
    async () => ((await cluster.page("features")) as Features).every(({ enabled }) => enabled),
    polling,
  );
  await waitFor(
    "a rule to be accepted",
    async () => (await callPd(cluster, "POST", "config/rule", rule)).ok,
    polling,
  );
  await checkTidbFeatures(cluster);
  await waitFor(
    "the empty regions to merge",
    async () => (await regionCount(cluster)) < splitKeys.length,
    polling,
  );
  const transaction = await client.begin();
  transaction.put("upgraded", "yes");
  await transaction.commit();
  const timestamp = await client.timestamp();
  await waitFor(
    "every store to serve stale reads",
    async () => (await safeTimestamps(cluster)).every((safeTs) => safeTs >= timestamp),
    polling,
  );
  const snapshot = await client.staleSnapshot({ timestamp });
  assert.equal(`${await snapshot.get("upgraded")}`, "yes");
}

async function checkTidbFeatures(cluster: LocalCluster): Promise<void> {
  await waitFor(
    "a rule group to be accepted",
    async () => (await callPd(cluster, "POST", "config/rule_group", group)).ok,
    polling,
  );
  await waitFor(
    "an etcd key to be stored",
    async () => `${await putEtcdKey(cluster)}` === "yes",
    polling,
  );
}

/** Writes and reads a key through the middle member, and returns its value. */
async function putEtcdKey({ endpoints }: LocalCluster): Promise<Buffer> {
  const connection = createGrpcTransport().connect(endpoints[1] ?? "");
  try {
    const keys = connection.client(etcdserverpb.KV);
    await keys.Put({ key: etcdKey, value: Buffer.from("yes") });
    return Buffer.from((await keys.Range({ key: etcdKey })).kvs[0]?.value ?? []);
  } finally {
    connection.close();
  }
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
