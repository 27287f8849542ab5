// FLASHBACK CLUSTER on three stores: undisturbed, with a store killed in the middle, and while a node
// still runs release 0.3.0. And on one node, after that release has left the job stuck.

import assert from "node:assert/strict";
import { readFile } from "node:fs/promises";
import { join } from "node:path";
import { freeAddress } from "@sampan/env/testing/ports";
import { LocalCluster } from "../../crash/kv/cluster.ts";
import { clusterNodes } from "../../crash/kv/upgrade/nodes.ts";
import { type Server, startProgram } from "../../crash/registry/server.ts";
import { waitFor } from "../../harness/wait.ts";
import type { Check } from "../client.ts";
import { prepareReleasedNodes, releasedProgram } from "../swarm/released.ts";
import { openSession, type Site, startTidb, tidbLog } from "./servers.ts";
import type { Session } from "./sql.ts";

const polling = { timeoutMs: 300_000, pollMs: 50, retryErrors: true } as const;
const contents = "select count(*), sum(v), sum(crc32(pad)) from t";

export async function flashbackChecks(site: Site): Promise<Check[]> {
  const why = await prepareReleasedNodes("0.3.0");
  if (why !== null) throw new Error(why);
  const cluster = await LocalCluster.start(join(site.folder, "store"), 3, {
    release: { program: releasedProgram("0.3.0") },
    storeEnvironment: {},
  });
  site.atEnd(() => cluster.end());
  await cluster.placed();
  const { members, stores } = clusterNodes(cluster);
  const [last, ...others] = stores;
  assert.ok(last !== undefined);
  for (const node of [...members, ...others]) await node.restartAs({});
  const port = await startTidb({ pd: cluster.endpoints.join(","), logLevel: "info" }, site);
  // A flashback closes all other connections.
  const sql = await openSession(port, site, { database: "test" });
  await sql.rows(`create table t (id int primary key, v int, pad text, key by_v (v));
    split table t by (2000), (4000); create table dropped (id int); insert into dropped values (1);
    insert into t values ${Array.from({ length: 6_000 }, (_, id) => `(${id}, ${id}, repeat(${id}, 100))`)}`);
  await waitForGc(sql);

  const refuse = async () => {
    const flashback = `flashback cluster to tso ${await currentTso(sql)}`;
    await assert.rejects(sql.rows(flashback), new RegExp(`not enabled.*${last.name}`));
    await checkUsable(sql);
  };
  const undo = async (meanwhile: () => Promise<void>) => {
    const before = await sql.rows(contents);
    const tso = await currentTso(sql);
    await sql.rows(`update t set v = v + 1, pad = 'short' where id % 3 > 0;
      delete from t where id % 3 = 0; insert into t values (-1, 0, '');
      drop table dropped; create table added (id int)`);
    await Promise.all([sql.rows(`flashback cluster to tso ${tso}`), meanwhile()]);
    assert.deepEqual(await sql.rows(contents), before);
    assert.deepEqual(await sql.rows("admin check table t; show tables"), [["dropped"], ["t"]]);
    assert.equal(await sql.value("select id from dropped"), "1");
    await checkUsable(sql);
  };
  const upgradeAndUndo = async () => {
    await last.restartAs({});
    await waitFor("the feature", () => cluster.page("config/schedule"), polling);
    await undo(async () => undefined);
  };
  const undoWithKill = async () => {
    const [first] = await sql.rows("show table t regions");
    const store = cluster.byId(Number(first?.[4])) ?? assert.fail("no store leads the table");
    const sent = async () =>
      (await readFile(tidbLog(port, site), "utf8")).split("send flashback request").length;
    const before = await sent();
    await undo(async () => {
      await waitFor("the second phase", async () => (await sent()) > before, polling);
      await store.server?.kill();
      await cluster.start(store);
    });
  };
  return [
    { name: "fails cleanly while a store runs 0.3.0", run: refuse },
    { name: "undoes changes to rows and tables after the upgrade", run: upgradeAndUndo },
    { name: "finishes a flashback during which a store is killed", run: undoWithKill },
    { name: "cancels a flashback that 0.3.0 has left stuck", run: () => cancelStuckJob(site) },
  ];
}

/** Release 0.3.0 leaves the job stuck. It must not run after the upgrade, and undo the writes since. */
async function cancelStuckJob(site: Site): Promise<void> {
  const [pd, status] = [await freeAddress(), await freeAddress()];
  const environment = {
    SAMPAN_DATA: join(site.folder, "node"),
    SAMPAN_PD_LISTEN: pd,
    SAMPAN_STORE_LISTEN: await freeAddress(),
    SAMPAN_STATUS_LISTEN: status,
  };
  const startNode = async (release: { program?: string }): Promise<Server> => {
    const places = { logFile: join(site.folder, "node.log"), origin: `http://${status}` };
    const node = startProgram({ args: ["kv", "up"], environment, ...places, ...release });
    site.atEnd(() => node.kill());
    await node.ready();
    return node;
  };
  const old = await startNode({ program: releasedProgram("0.3.0") });
  const port = await startTidb({ pd }, site);
  const sql = await openSession(port, site, { database: "test" });
  await sql.rows("create table t (id int)");
  await waitForGc(sql);
  const flashback = `flashback cluster to tso ${await currentTso(sql)}`;
  const outcome = (await openSession(port, site)).rows(flashback).then(() => "it has run", String);
  const isGcOff = async () => (await sql.value("select @@global.tidb_gc_enable")) === "0";
  await waitFor("the job to switch GC off", isGcOff, polling);
  await sql.rows("insert into t values (1)");
  await old.stop();
  await startNode({});
  assert.notEqual(await outcome, "it has run");
  assert.equal(await sql.value("select count(*) from t"), "1");
  await checkUsable(sql);
}

/** TiDB refuses a flashback before its first GC round. */
async function waitForGc(sql: Session): Promise<void> {
  const safePoint = "select 1 from mysql.tidb where variable_name = 'tikv_gc_safe_point'";
  await waitFor("the first GC round", async () => (await sql.value(safePoint)) !== null, polling);
}

async function currentTso(sql: Session): Promise<string | null> {
  await sql.rows("begin");
  const tso = await sql.value("select @@tidb_current_ts");
  await sql.rows("commit");
  return tso;
}

/** GC is on, no job is left, and DDL and writes work. */
export async function checkUsable(sql: Session): Promise<void> {
  assert.equal(await sql.value("select @@global.tidb_gc_enable"), "1");
  assert.equal(await sql.value("select count(*) from mysql.tidb_ddl_job"), "0");
  await sql.rows("create table usable (id int); insert into usable values (1); drop table usable");
}
