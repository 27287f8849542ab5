// Kills a store or PD's leader during a query, a DDL and an index build, and splits and merges regions
// during a scan. TiDB must hide each fault from its client, and the rows must match a copy in memory.

import assert from "node:assert/strict";
import { readFile } from "node:fs/promises";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { LocalCluster } from "../../crash/kv/cluster.ts";
import { waitFor } from "../../harness/wait.ts";
import type { Check } from "../client.ts";
import { openSession, openWriter, type Site, startTidb, tidbLog } from "./servers.ts";
import { isError, type Session } from "./sql.ts";

interface Scene {
  readonly cluster: LocalCluster;
  readonly logFile: string;
  /** Runs the statement under test. */
  readonly main: Session;
  /** Reads meanwhile. */
  readonly beside: Session;
  /** See `openWriter`. */
  write(sql: string): Promise<boolean>;
  /** Looks at regions and jobs. */
  readonly operator: Session;
  /** The column `v`, by ID. */
  readonly values: number[];
}

/** Finds a process. The returned function kills it, and starts it again. */
type Aim = (scene: Scene) => Promise<() => Promise<void>>;

/** Each of the table's regions has enough rows to be read in a worker thread. */
const rowCount = 12_000;
const splitTable = "split table t by (3000), (6000), (9000)";
/** Long enough for the others to elect a leader. */
const downMs = 5_000;
const waitMsMax = 120_000;

export async function faultChecks(site: Site): Promise<Check[]> {
  // With a fourth store, regions also move.
  const cluster = await LocalCluster.start(join(site.folder, "store"), 4, {
    release: { pdEnvironment: { SAMPAN_SPLIT_MERGE_INTERVAL: "1s" } },
    storeEnvironment: {},
  });
  site.atEnd(() => cluster.end());
  await cluster.placed();
  const port = await startTidb({ pd: cluster.endpoints.join(","), logLevel: "info" }, site);
  const open = () => openSession(port, site, { database: "test" });
  const scene: Scene = {
    cluster,
    logFile: tidbLog(port, site),
    main: await open(),
    beside: await open(),
    write: await openWriter(port, site, { database: "test" }),
    operator: await open(),
    values: Array.from({ length: rowCount }, (_, id) => (id * 7) % 1_000),
  };
  await scene.main.rows(`create table t (id int primary key, v int, w int, key by_v (v));
    alter table t attributes 'merge_option=deny'; ${splitTable};
    insert into t values ${scene.values.map((v, id) => `(${id}, ${v}, ${id})`).join(", ")}`);
  const victims = { "a store": aimAtStore, "PD's leader": aimAtPdLeader };
  const works = { "a query": killInQuery, "a DDL": killInDdl, "an index build": killInIndexBuild };
  return [
    { name: "scatters a table's regions over four stores", run: () => scatter(scene) },
    ...Object.entries(works).flatMap(([work, run]) =>
      Object.entries(victims).map(([victim, aim]) => ({
        name: `finishes ${work} during which ${victim} is killed`,
        run: () => run(scene, aim),
      })),
    ),
    { name: "finishes scans during which regions split and merge", run: () => reshape(scene) },
  ];
}

/** The store leads the table's first region, which also receives the entries of a new index. */
async function aimAtStore({ cluster, operator }: Scene): ReturnType<Aim> {
  const [first] = await operator.rows("show table t regions");
  const store = cluster.byId(Number(first?.[4]));
  assert.ok(store !== null, `no store leads the region ${first}`);
  return async () => {
    await store.server?.kill();
    await sleep(downMs);
    await cluster.start(store);
  };
}

async function aimAtPdLeader({ cluster }: Scene): ReturnType<Aim> {
  const leader = await cluster.pdLeader();
  return async () => {
    await cluster.killPd(leader);
    await sleep(downMs);
    await cluster.startPd(leader);
  };
}

async function scatter({ main }: Scene): Promise<void> {
  await main.rows(`create table spread (id int primary key);
    alter table spread attributes 'merge_option=deny'`);
  // The statement waits for the scatter, and returns the share of the regions that finished it.
  const [split] = await main.rows("split table spread between (0) and (8000) regions 8");
  assert.equal(split?.[1], "1");
  const regions = await main.rows("show table spread regions");
  const ids = regions.map(([id]) => id).join(", ");
  const stores = await main.rows(`select count(*), sum(is_leader)
    from information_schema.tikv_region_peers where region_id in (${ids}) group by store_id`);
  const isUsed = stores.every(([peers, leaders]) => Number(peers) >= 4 && Number(leaders) >= 1);
  assert.ok(stores.length === 4 && isUsed, `peers and leaders by store: ${stores.join("; ")}`);
}

async function killInQuery(scene: Scene, aim: Aim): Promise<void> {
  const kill = await aim(scene);
  await whileScanning(scene, kill);
  await checkTable(scene, "by_v");
}

/** Changing a column's type rewrites every row. */
async function killInDdl(scene: Scene, aim: Aim): Promise<void> {
  const { operator } = scene;
  const type = await operator.value(`select data_type from information_schema.columns
    where table_schema = 'test' and table_name = 't' and column_name = 'w'`);
  const kill = await aim(scene);
  const ddl = `alter table t modify w ${type === "int" ? "varchar(10)" : "int"}`;
  await duringDdl(scene, ddl, kill, async () => {
    return (await operator.rows("admin show ddl jobs 1"))[0]?.[4] === "write reorganization";
  });
  await checkTable(scene, "by_v");
}

/** The kill comes when TiDB starts to send the sorted entries to the stores. */
async function killInIndexBuild(scene: Scene, aim: Aim): Promise<void> {
  const imports = async () =>
    (await readFile(scene.logFile, "utf8")).split("import engine ranges").length;
  const before = await imports();
  const kill = await aim(scene);
  const index = `built_${before}`;
  const ddl = `alter table t add unique index ${index} (v, w)`;
  await duringDdl(scene, ddl, kill, async () => (await imports()) > before);
  await checkTable(scene, index);
}

async function reshape(scene: Scene): Promise<void> {
  const { cluster, operator } = scene;
  const showRegions = "show table t regions";
  const mergeSome = async () => {
    // TiDB lists the regions and then asks PD about each, which fails if one has merged in between.
    const outcome = await operator.attempt(showRegions);
    if (isError(outcome) || outcome[0] === undefined) return false;
    const ids = outcome[0].rows.map(([id]) => Number(id));
    if (ids.length <= 2) return true;
    await requestMerges(cluster, ids);
    return false;
  };
  await operator.rows("set tidb_wait_split_region_finish = off");
  await whileScanning(scene, async () => {
    for (const regions of [12, 9]) {
      await operator.rows(`alter table t attributes 'merge_option=deny';
        split table t between (0) and (${rowCount}) regions ${regions};
        split table t index by_v between (0) and (1000) regions 4`);
      assert.ok((await operator.rows(showRegions)).length >= regions);
      await operator.rows("alter table t attributes default");
      await waitFor("the regions to merge", mergeSome, { timeoutMs: waitMsMax, pollMs: 1_000 });
    }
  });
  await checkTable(scene, "by_v");
}

/** Runs the fault while one session scans slowly, and another runs one query after another. */
/** The scans make the regions hot, so PD does not merge them by itself. It refuses pairs that are busy. */
async function requestMerges({ endpoints }: LocalCluster, ids: readonly number[]): Promise<void> {
  for (const [at, id] of ids.slice(1).entries()) {
    const merge = { name: "merge-region", source_region_id: ids[at], target_region_id: id };
    const request = { method: "POST", body: JSON.stringify(merge) };
    await (await fetch(`http://${endpoints[0]}/pd/api/v1/operators`, request)).text();
  }
}

async function whileScanning(scene: Scene, fault: () => Promise<void>): Promise<void> {
  const { beside, main, values } = scene;
  const rows = values.map((v, id) => [`${id}`, `${v}`, "0"]);
  // With one request at a time, TiDB asks for the later pages only after the fault has begun.
  await main.rows("set tidb_distsql_scan_concurrency = 1, tidb_projection_concurrency = 1");
  const slowScan =
    "select id, v, sleep(if(id % 1000 = 500, 0.5, 0)) from t use index () order by id";
  let isDescending = false;
  const scan = async () => {
    isDescending = !isDescending;
    const found = await main.rows(`${slowScan} ${isDescending ? "desc" : ""}`);
    assert.deepEqual(found, isDescending ? rows.toReversed() : rows);
  };
  const low = values.flatMap((v, id) => (v < 100 ? [id] : []));
  const expected = [[`${low.length}`, `${low.reduce((sum, id) => sum + id, 0)}`]];
  const query = async () => {
    for (const index of ["", "by_v"]) {
      const sql = `select count(*), sum(w) from t use index (${index}) where v < 100`;
      assert.deepEqual(await beside.rows(sql), expected);
    }
  };
  await repeatDuring([scan, query], () => sleep(1_000).then(fault));
}

/** Runs the fault once `isDue`, while the DDL runs and another session updates rows. */
async function duringDdl(
  { main, values, write }: Scene,
  ddl: string,
  fault: () => Promise<void>,
  isDue: () => Promise<boolean>,
): Promise<void> {
  let id = 0;
  const updateRow = async () => {
    id = (id + 1_009) % rowCount;
    const value = ((values[id] ?? 0) + 1) % 1_000;
    // A write may fail, or its outcome be unknown, so it is repeated until it succeeds.
    const update = `update t set v = ${value} where id = ${id}`;
    await waitFor(update, () => write(update), { timeoutMs: waitMsMax, pollMs: 1_000 });
    values[id] = value;
    await sleep(100);
  };
  let isOver = false;
  const strike = async () => {
    const probe = async () => {
      if (await isDue()) return true;
      assert.ok(!isOver, "the DDL ended before the fault");
      return false;
    };
    await waitFor("the DDL to reach the point of the fault", probe, {
      timeoutMs: 600_000,
      pollMs: 20,
    });
    await fault();
  };
  await repeatDuring([updateRow], () =>
    settle([main.rows(ddl).finally(() => (isOver = true)), strike()]),
  );
}

async function repeatDuring(
  steps: readonly (() => Promise<void>)[],
  work: () => Promise<void>,
): Promise<void> {
  let isOver = false;
  const repeat = async (step: () => Promise<void>) => {
    while (!isOver) await step().then(() => sleep(50));
  };
  await settle([...steps.map(repeat), work().finally(() => (isOver = true))]);
}

/** Throws the first failure, but only after all have ended, so that the next check has a whole cluster. */
async function settle(works: readonly Promise<unknown>[]): Promise<void> {
  for (const outcome of await Promise.allSettled(works)) {
    if (outcome.status === "rejected") throw outcome.reason;
  }
}

async function checkTable({ main, values }: Scene, index: string): Promise<void> {
  await main.rows("admin check table t");
  const rows = values.map((v, id) => [`${id}`, `${v}`, `${id}`]);
  for (const path of ["", index]) {
    assert.deepEqual(await main.rows(`select * from t use index (${path}) order by id`), rows);
  }
}
