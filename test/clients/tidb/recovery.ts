// The bank through the steps of docs/guides/kv-recovery.md. The tellers keep working all the time, so each
// loss leaves transactions half done.

import assert from "node:assert/strict";
import { rm } from "node:fs/promises";
import { join } from "node:path";
import { type ClusterStore, LocalCluster } from "../../crash/kv/cluster.ts";
import { launcher } from "../../crash/registry/server.ts";
import { run } from "../../harness/command.ts";
import { waitFor } from "../../harness/wait.ts";
import type { Check } from "../client.ts";
import { accountCounts, type MoreTransfers, openBank } from "./bank.ts";
import { openSession, type Site, startTidbServer, type TidbServer } from "./servers.ts";

interface Scene {
  readonly cluster: LocalCluster;
  readonly tidb: TidbServer;
  readonly moreTransfers: MoreTransfers;
}

export async function recoveryChecks(seed: number, site: Site): Promise<Check[]> {
  const cluster = await LocalCluster.start(join(site.folder, "store"), 3, { storeEnvironment: {} });
  site.atEnd(() => cluster.end());
  await cluster.placed();
  const tidb = await startTidbServer({ pd: cluster.endpoints.join(",") }, site);
  const bank = await openBank([tidb.port], { accountCount: accountCounts.calm, seed }, site);
  const losses = { "PD's data": losePd, "two of three stores": loseStores, both: loseBoth };
  return Object.entries(losses).map(([what, lose], at) => ({
    name: `keeps a bank's total through the loss of ${what}`,
    run: () =>
      bank.during(async (moreTransfers) => {
        await moreTransfers("before the loss");
        await lose({ cluster, tidb, moreTransfers });
        await moreTransfers("after the recovery");
        // A DDL needs PD's etcd keys and a new region.
        const session = await openSession(tidb.port, site, { database: "bank" });
        await session.rows(`create table after_${at} (id int); insert into after_${at} values (1)`);
      }),
  }));
}

async function losePd({ cluster, tidb }: Scene): Promise<void> {
  await emptyPd(cluster);
  assert.match(await recover(cluster, []), /No key range loses writes/);
  await tidb.restart();
}

async function loseStores(scene: Scene): Promise<void> {
  const { cluster, moreTransfers } = scene;
  const lost = await killMajority(scene);
  const status = () => sampanKv(cluster, ["cluster", "status"]);
  await waitFor("the status to show the loss", status, {
    until: (text) => text.match(/^\d+ +\S+ +Up\b/gm)?.length === 1,
    pollMs: 2_000,
  });
  assert.match(await recover(cluster, lost), /writes that store \d+ lacks/);
  await moreTransfers("on the survivor alone");
  await replaceStores(cluster, lost);
}

async function loseBoth(scene: Scene): Promise<void> {
  const { cluster, moreTransfers, tidb } = scene;
  const lost = await killMajority(scene);
  await emptyPd(cluster);
  assert.match(await recover(cluster, lost), /writes that store \d+ lacks/);
  await tidb.restart();
  await moreTransfers("on the survivor alone");
  await replaceStores(cluster, lost);
}

async function emptyPd(cluster: LocalCluster): Promise<void> {
  const { pdMembers } = cluster;
  await Promise.all(pdMembers.map((pd) => cluster.killPd(pd)));
  await Promise.all(pdMembers.map(({ data }) => rm(data, { recursive: true })));
  await Promise.all(pdMembers.map((pd) => cluster.startPd(pd)));
}

/**
 * Kills the two oldest stores, one after the other. In between, every quorum includes the survivor, so
 * it has all acknowledged writes.
 */
async function killMajority({ cluster, moreTransfers }: Scene): Promise<readonly ClusterStore[]> {
  const lost = cluster.stores.toSorted((a, b) => a.id - b.id).slice(0, 2);
  await lost[0]?.server?.kill();
  await moreTransfers("on two stores");
  await lost[1]?.server?.kill();
  return lost;
}

async function replaceStores(cluster: LocalCluster, lost: readonly ClusterStore[]): Promise<void> {
  for (const store of lost) {
    await rm(store.data, { recursive: true });
    await cluster.start(store);
  }
  await cluster.placed();
}

function recover(cluster: LocalCluster, lost: readonly ClusterStore[]): Promise<string> {
  const flags = lost.length === 0 ? [] : ["--lost", lost.map(({ id }) => id).join(",")];
  return sampanKv(cluster, ["recover", ...flags, "--yes"]);
}

function sampanKv({ endpoints }: LocalCluster, args: readonly string[]): Promise<string> {
  const environment = { SAMPAN_PD: endpoints.join(",") };
  return run(process.execPath, [launcher(), "kv", ...args], { environment });
}
