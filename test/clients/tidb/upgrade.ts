// Starts TiDB on a cluster of release 0.2.0 while one store is still old, and again after its upgrade.
// `npm run crash -- kv-upgrade` checks the upgrade itself, under load.

import assert from "node:assert/strict";
import { join } from "node:path";
import { LocalCluster } from "../../crash/kv/cluster.ts";
import { clusterNodes } from "../../crash/kv/upgrade/nodes.ts";
import type { Check } from "../client.ts";
import { prepareReleasedNodes, releasedProgram } from "../swarm/released.ts";
import { sqlChecks } from "./scenarios.ts";
import { type Site, startTidb } from "./servers.ts";

export async function upgradeChecks(site: Site): Promise<Check[]> {
  const why = await prepareReleasedNodes("0.2.0");
  if (why !== null) throw new Error(why);
  const cluster = await LocalCluster.start(join(site.folder, "store"), 3, {
    release: { program: releasedProgram("0.2.0") },
    storeEnvironment: {},
  });
  site.atEnd(() => cluster.end());
  await cluster.placed();
  const { members, stores } = clusterNodes(cluster);
  const [last, ...others] = stores;
  assert.ok(last !== undefined);
  for (const node of [...members, ...others]) await node.restartAs({});
  const pd = cluster.endpoints.join(",");
  const refuse = () =>
    assert.rejects(startTidb({ pd }, site), new RegExp(`is not enabled.*waiting for ${last.name}`));
  const serve = async () => {
    await last.restartAs({});
    const port = await startTidb({ pd }, site);
    for (const check of await sqlChecks([port, port], site)) await check.run();
  };
  return [
    { name: "exits with an error that names the store that is still old", run: refuse },
    { name: "starts and passes the SQL checks once every node is upgraded", run: serve },
  ];
}
