// Backs up a store that TiDB runs on, and starts TiDB on the restored copy, with TLS between all parts.
// Before that, the GC safe point overtakes two index builds.

import assert from "node:assert/strict";
import { mkdir } from "node:fs/promises";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { run, tryRun } from "../../harness/command.ts";
import { eventually, waitFor } from "../../harness/wait.ts";
import type { Check } from "../client.ts";
import { sampanProgram } from "../registry/registry-under-test.ts";
import { ingestEntry } from "./ingest.ts";
import { openSession, type Site, startNode, startTidb } from "./servers.ts";
import type { Session } from "./sql.ts";
import { advanceSafePoint, timestampOf } from "./timestamps.ts";

const rowCount = 2_000;

/** Each of these gives the same rows before the backup and after the restore. */
const queries = [
  "admin checksum table shop.items",
  "select count(*), sum(shelf), max(name) from shop.items use index (shelf)",
  "select * from shop.parts order by id",
  "show create table shop.items",
  "show grants for clerk",
  // TiDB reads these two from PD.
  "select * from information_schema.resource_groups order by name",
  "select * from information_schema.attributes order by id",
];

export async function backupChecks(site: Site): Promise<Check[]> {
  const { pd } = await startNode({}, site);
  const port = await startTidb({ pd }, site);
  const session = await openSession(port, site);
  const rows = Array.from({ length: rowCount }, (_, at) => `(${at % 10}, 'Item ${at}')`);
  await session.rows(`create database shop; use shop;
    create placement policy few followers = 1;
    create resource group slow ru_per_sec = 500;
    create user clerk resource group slow; grant select on shop.* to clerk;
    create table items (id int auto_increment primary key, shelf int, name text, key (shelf));
    create table parts (id int auto_increment primary key) auto_id_cache 1 placement policy few;
    alter table parts attributes 'merge_option=deny';
    insert into items (shelf, name) values ${rows.join(", ")}; insert into parts values (), ()`);
  const observer = await openSession(port, site);
  return [
    {
      name: "finishes an index build that the GC safe point has overtaken",
      run: () => buildLate(pd, session, observer),
    },
    {
      name: "finds a duplicate that the GC safe point has overtaken",
      run: () => buildWithDuplicate(pd, session, observer),
    },
    {
      name: "runs on a restored backup, with TLS",
      run: () => restoreAndUse(pd, session, site),
    },
  ];
}

async function buildLate(pd: string, session: Session, observer: Session): Promise<void> {
  // At this speed, sending the entries takes about a minute.
  await session.rows(`set global tidb_ddl_reorg_max_write_speed = ${rowCount / 2}`);
  const [safePoint] = await Promise.all([
    overtake(pd, observer),
    session.rows("alter table items add unique index name (name(20))"),
  ]);
  await session.rows("set global tidb_ddl_reorg_max_write_speed = 0; admin check table items");
  const key = "tidb_encode_index_key('shop', 'items', 'name', 'Item 0', 1)";
  const versions = (await session.value(`select tidb_mvcc_info(${key})`)) ?? "";
  assert.ok(
    BigInt(/"commit_ts": ?(\d+)/.exec(versions)?.[1] ?? 0) > safePoint,
    `${safePoint}: ${versions}`,
  );
}

/** TiDB ingests a small index in one batch, so the test sends the two batches that conflict. */
async function buildWithDuplicate(pd: string, session: Session, observer: Session): Promise<void> {
  await session.rows(`create table codes (id int primary key, code int);
    insert into codes select id, id from items;
    set global tidb_ddl_reorg_max_write_speed = ${rowCount / 2}`);
  const table = await session.value(`select tidb_table_id from information_schema.tables
    where table_schema = 'shop' and table_name = 'codes'`);
  const ingestTwice = async () => {
    for (const rowId of [1n, 2n]) {
      const entry = {
        tableId: BigInt(table ?? ""),
        indexed: 0n,
        rowId,
        commitTs: await timestampOf(observer),
      };
      await eventually("the ingest to succeed", () => ingestEntry(pd, entry));
    }
  };
  await Promise.all([
    overtake(pd, observer, ingestTwice),
    assert.rejects(session.rows("alter table codes add unique index (code)"), /Duplicate entry/),
  ]);
  await session.rows("set global tidb_ddl_reorg_max_write_speed = 0");
}

/** Waits for an index build, runs `meanwhile`, and moves the safe point past both. */
async function overtake(
  pd: string,
  observer: Session,
  meanwhile?: () => Promise<void>,
): Promise<bigint> {
  const building = `select count(*) from information_schema.ddl_jobs
      where db_name = 'shop' and schema_state = 'write reorganization'`;
  const isBuilding = async () => (await observer.value(building)) !== "0";
  await waitFor("the index build to start", isBuilding, { timeoutMs: 300_000, pollMs: 500 });
  // The build takes its timestamp a moment later.
  await sleep(10_000);
  await meanwhile?.();
  const safePoint = await timestampOf(observer);
  // TiDB's own GC worker also spares running transactions.
  await sleep(15_000);
  await advanceSafePoint(pd, safePoint);
  return safePoint;
}

async function restoreAndUse(sourcePd: string, source: Session, outer: Site): Promise<void> {
  const site = { ...outer, folder: join(outer.folder, "restored") };
  await mkdir(site.folder);
  const backups = join(site.folder, "backups");
  const expected = await answersOf(source);
  await sampan("backup", backups, "--pd", sourcePd);

  const { ca, certificate, key } = await issueLoopbackCertificate(site.folder);
  const tls = { SAMPAN_TLS_CA: ca, SAMPAN_TLS_CERTIFICATE: certificate, SAMPAN_TLS_KEY: key };
  const { pd } = await startNode(tls, site);
  const identity = ["--ca-file", ca, "--client-certificate", certificate, "--client-key", key];
  await sampan("restore", backups, "--pd", pd, ...identity);
  const settings = Object.entries({ ca, cert: certificate, key }).map(
    ([name, path]) => `security.cluster-ssl-${name} = ${JSON.stringify(path)}`,
  );
  const port = await startTidb({ pd, settings }, site);
  const session = await openSession(port, site, { database: "shop" });
  assert.deepEqual(await answersOf(session), expected);
  const table = await session.value(`select tidb_table_id from information_schema.tables
    where table_schema = 'shop' and table_name = 'parts'`);
  assert.match(await sampan("rule", "list", "--pd", pd, ...identity), RegExp(`TiDB_DDL_${table}`));

  const clerk = await openSession(port, site, { user: "clerk" });
  const asClerk = await clerk.rows("select current_resource_group(), count(*) from shop.items");
  assert.deepEqual(asClerk, [["slow", `${rowCount}`]]);
  await session.rows(
    "insert into items (shelf, name) values (1, 'New'); insert into parts values ()",
  );
  assert.ok(Number(await session.value("select id from items where name = 'New'")) > rowCount);
  assert.equal(await session.value("select count(*) from parts where id > 2"), "1");
  await session.rows(`update items set shelf = 11 where id < 100; alter table items add index (shelf, id);
    analyze table items; alter resource group slow ru_per_sec = 600;
    alter table parts attributes default; alter table parts placement policy default;
    admin check table items, parts`);
}

async function answersOf(session: Session): Promise<unknown[]> {
  const answers = [];
  for (const sql of queries) answers.push([sql, await session.rows(sql)]);
  return answers;
}

/** Runs `sampan kv …`, which must not warn. */
async function sampan(...args: readonly string[]): Promise<string> {
  const { code, stderr, stdout } = await tryRun(process.execPath, [sampanProgram(), "kv", ...args]);
  assert.deepEqual(
    { code, warnings: stderr.match(/^sampan: .*(leaves out|cannot|not restored).*/gm) },
    { code: 0, warnings: null },
  );
  return stdout;
}

/** All parts share one certificate, as both servers and clients. */
async function issueLoopbackCertificate(folder: string) {
  const at = (name: string) => join(folder, name);
  const issue = (name: string, ...more: readonly string[]) =>
    run("openssl", [
      ...["req", "-x509", "-days", "30", "-subj", `/CN=${name}`, "-noenc"],
      ...["-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:prime256v1"],
      ...["-keyout", at(`${name}.key`), "-out", at(`${name}.crt`), ...more],
    ]);
  await issue("ca");
  await issue(
    "node",
    ...["-CA", at("ca.crt"), "-CAkey", at("ca.key"), "-addext", "basicConstraints=CA:FALSE"],
    ...["-addext", "subjectAltName=IP:127.0.0.1"],
  );
  return { ca: at("ca.crt"), certificate: at("node.crt"), key: at("node.key") };
}
