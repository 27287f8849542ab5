// What happens to the source cluster while its log is backed up.

import assert from "node:assert/strict";
import { isListening } from "../../../harness/probes.ts";
import { eventually, waitFor } from "../../../harness/wait.ts";
import { type StartedCluster, storeProcesses, storesOf } from "../../kv/store.ts";
import type { Minio } from "../../servers/minio-server.ts";
import { accountCounts, type Bank, openBank } from "../bank.ts";
import { type Br, createBr } from "../br-program.ts";
import { openSession, type Site, startNodes, startTidb } from "../servers.ts";
import type { Session } from "../sql.ts";
import { timestampOf } from "../timestamps.ts";
import { logFindings } from "./commands.ts";
import { type Moment, recordMoment } from "./moment.ts";

/** The storage URLs of the backups. */
export interface Storage {
  readonly log: string;
  readonly directoryLog: string;
  readonly firstFull: string;
  readonly secondFull: string;
}

/** The moments that are restored, in their order. The second full backup is at `afterFaults`. */
export type MomentName = "beforeDelete" | "afterFaults" | "afterPause" | "last";

export interface Source {
  readonly cluster: StartedCluster;
  readonly sql: Session;
  readonly bank: Bank;
  readonly br: Br;
  readonly storage: Storage;
  readonly moments: Map<MomentName, Moment>;
}

const task = ["--task-name", "bank"];
const slowly = { timeoutMs: 600_000, pollMs: 5_000 };

export async function startSource(storage: Storage, seed: number, site: Site): Promise<Source> {
  const cluster = await startNodes(3, site);
  const port = await startTidb(cluster, site);
  const bank = await openBank([port], { accountCount: accountCounts.calm, seed }, site);
  const sql = await openSession(port, site, { database: "bank" });
  await sql.rows(`set global tidb_gc_life_time = '24h';
    create table notes (id int auto_increment primary key, body longblob) partition by hash (id) partitions 2;
    create table dropped (id int primary key); insert into dropped values (1);
    create table emptied (id int primary key); insert into emptied values (1);
    ${addNotes(100)}`);
  return { cluster, sql, bank, br: createBr(cluster.pd, site), storage, moments: new Map() };
}

export function momentOf({ moments }: Source, name: MomentName): Moment {
  return moments.get(name) ?? assert.fail(`an earlier check did not reach the moment ${name}`);
}

/** The values are too long for their write records, and do not compress. */
function addNotes(count: number): string {
  return `insert into notes (body) values ${Array(count).fill("(random_bytes(1000))")}`;
}

export async function logThroughFaults(source: Source): Promise<void> {
  const { bank, br, cluster, moments, sql, storage } = source;
  await br("log", "start", ...task, "-s", storage.log);
  const addresses = (await storesOf(cluster)).map(({ address }) => address);
  // PD's members have consecutive ports.
  for (const at of [0, 1, 2])
    addresses.push(cluster.pd.replace(/\d+$/, (port) => `${Number(port) + at}`));
  await bank.during(async (moreTransfers) => {
    // These long values are written at a timestamp before the full backup, and commit after it.
    await sql.rows(`begin; ${addNotes(10)}`);
    await br("backup", "full", "-s", storage.firstFull);
    await sql.rows(`commit; insert into dropped values (2); insert into emptied values (2);
      create table created (id int primary key, v int, unique key (v));
      insert into created values (1, 1), (2, 2);
      insert into notes (body) values (repeat('large', 400000))`);
    await moreTransfers("after the full backup");
    moments.set("beforeDelete", await recordMoment(sql));
    await sql.rows(`delete from notes where id <= 30; update notes set body = 'short' where id % 5 = 0;
      drop table dropped; truncate table emptied; insert into emptied values (3)`);

    const changes = [
      "split table ledger by ('4'), ('8'), ('c')",
      "alter table ledger add index (payer)",
      "split table accounts by (50), (250); alter table created add w int default 7",
    ];
    const roles = [storeProcesses(cluster, "kv"), storeProcesses(cluster, "pd")];
    for (const [at, change] of changes.entries()) {
      await sql.rows(`${change}; ${addNotes(10)}`);
      for (const pids of roles)
        process.kill(pids[at] ?? assert.fail("a node is not running"), "SIGKILL");
      await moreTransfers(`after kill ${at + 1}`);
      for (const address of addresses) {
        await waitFor("the node to restart", () => isListening(address), { pollMs: 500 });
      }
    }
    await moreTransfers("after the kills");
    moments.set("afterFaults", await recordMoment(sql));
  });
  const { timestamp } = momentOf(source, "afterFaults");
  await br("backup", "full", "--backupts", `${timestamp}`, "-s", storage.secondFull);
  await untilRestorable(br, storage.log, timestamp);
}

export async function outlastOutage(
  { bank, br, cluster, sql, storage }: Source,
  minio: Minio,
): Promise<void> {
  const findings = () => logFindings(cluster.pd);
  assert.deepEqual(await findings(), []);
  await minio.whileDown(async () => {
    await sql.rows(`delete from created where id = 1; ${addNotes(10)}`);
    await waitFor("a finding", async () => (await findings()).length > 0, slowly);
    await bank.during((moreTransfers) => moreTransfers("while MinIO is down"));
  });
  await untilRestorable(br, storage.log, await timestampOf(sql));
  await eventually(
    "the finding to clear",
    async () => assert.deepEqual(await findings(), []),
    slowly,
  );
}

export async function pauseAndStop({ bank, br, moments, sql, storage }: Source): Promise<void> {
  await br("log", "pause", ...task);
  assert.match(await br("log", "status"), /status: .*PAUSE/);
  await bank.during(async (moreTransfers) => {
    await sql.rows(`delete from notes where id % 7 = 0; ${addNotes(10)}`);
    await moreTransfers("during the pause");
    await br("log", "resume", ...task);
    await moreTransfers("after the pause");
    moments.set("afterPause", await recordMoment(sql));
  });
  await untilRestorable(br, storage.log, await timestampOf(sql));
  assert.match(await br("log", "status"), /status: .*NORMAL/);
  await br("log", "stop", ...task);
  assert.deepEqual(JSON.parse(await br("log", "status", "--json")), []);
}

/** The new task has the name of the stopped one, and starts in the past. */
export async function logToDirectory(source: Source): Promise<void> {
  const { br, moments, sql, storage } = source;
  const start = momentOf(source, "afterFaults").timestamp;
  await br("log", "start", ...task, "--start-ts", `${start}`, "-s", storage.directoryLog);
  // These fill most of the log's largest file, so a restore needs the bytes in its middle.
  await sql.rows(addNotes(2_000));
  const last = await recordMoment(sql);
  moments.set("last", last);
  await untilRestorable(br, storage.directoryLog, last.timestamp);
  await br("log", "stop", ...task);
}

async function untilRestorable(br: Br, log: string, timestamp: bigint): Promise<void> {
  await waitFor(`the log to reach ${timestamp}`, () => endOfLog(br, log), {
    ...slowly,
    until: (end) => end >= timestamp,
  });
}

export async function endOfLog(br: Br, log: string): Promise<bigint> {
  const summary = await br("log", "metadata", "-s", log);
  return BigInt(/log-max-ts=(\d+)/.exec(summary)?.[1] ?? assert.fail(summary));
}
