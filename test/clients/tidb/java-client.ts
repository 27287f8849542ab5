// TiSpark's data path: TiKV's Java client reads tables that TiDB made, and must get the rows of SQL.

import assert from "node:assert/strict";
import { join } from "node:path";
import { run } from "../../harness/command.ts";
import { programFolder } from "../built-programs.ts";
import type { Check } from "../client.ts";
import { install } from "../install.ts";
import { javaTools, kvClientProgram } from "../kv/kv.ts";
import { openSession, type Site, startNodes, startTidb } from "./servers.ts";

/** Not UTC, so that a TIMESTAMP which is not converted differs. */
const timeZone = "Asia/Shanghai";

const numbers = (count: number) =>
  `WITH RECURSIVE s(n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM s WHERE n < ${count})`;

/** Each column is NULL in some rows. */
const itemValues = [
  ...["n % 40", "CONCAT('c', n)", "18446744073709551615 - n", "n * 1.25 - 300", "n / -4", "n / 2"],
  ...["CONCAT('name ', n % 7)", "CONCAT('café ', n)", "UNHEX(MD5(n))"],
  ...["'2020-01-01' + INTERVAL n DAY", "'2020-01-01 00:00:00.25' + INTERVAL n HOUR"],
  ...["'2020-01-01' + INTERVAL n HOUR", "SEC_TO_TIME(n * 61 - 9000)", "n % 3 + 1", "n % 1024"],
].map((value, at) => `IF(n % 97 = ${at}, NULL, ${value})`);

const insertItems = (condition: string) =>
  `INSERT INTO items ${numbers(1000)} SELECT n, ${itemValues.join(", ")} FROM s WHERE ${condition}`;

const setup = [
  "CREATE DATABASE spark",
  "USE spark",
  `SET time_zone = '${timeZone}'`,
  `CREATE TABLE items (
    id BIGINT PRIMARY KEY, shelf INT, code VARCHAR(20), big BIGINT UNSIGNED, price DECIMAL(12, 2),
    ratio DOUBLE, weight FLOAT, name VARCHAR(20), note TEXT, data VARBINARY(16), day DATE,
    seen DATETIME(6), stamp TIMESTAMP NULL, span TIME, state ENUM('new', 'sold', 'lost'),
    flags BIT(10), KEY (shelf, name), UNIQUE (code))`,
  "SPLIT TABLE items BY (250), (500), (750), (2000)",
  "SET tidb_row_format_version = 1",
  insertItems("n % 2 = 0"),
  "SET tidb_row_format_version = 2",
  insertItems("n % 2 = 1"),
  "ALTER TABLE items ADD COLUMN added INT NOT NULL DEFAULT 42",
  "UPDATE items SET added = id WHERE id % 10 = 0",
  "DELETE FROM items WHERE id % 50 = 1",
  `CREATE TABLE events (n INT, kind CHAR(4)) PARTITION BY RANGE (n) (
    PARTITION small VALUES LESS THAN (100), PARTITION large VALUES LESS THAN (MAXVALUE))`,
  // The large partition needs two messages of a stream.
  `INSERT INTO events ${numbers(185)}
    SELECT a.n * 185 + b.n - 186, CONCAT('k', b.n % 5) FROM s a, s b`,
];

export async function javaChecks(site: Site): Promise<Check[]> {
  const program = kvClientProgram("Java");
  await install([...javaTools, program]);
  const cluster = await startNodes(1, site);
  const session = await openSession(await startTidb(cluster, site), site);
  for (const statement of setup) await session.rows(statement);
  const output = await run(join(programFolder(program), program.command), ["tables", "spark"], {
    environment: { KV_PD: cluster.pd, KV_API: "v1", TZ: timeZone, LC_ALL: "C.UTF-8" },
  });
  const results = output.trimEnd().split("\n\n");
  return results.map((result) => {
    const [name, sql = "", ...rows] = result.split("\n");
    const check = async () => {
      const lines = (await session.rows(sql)).map((row) =>
        row.map((cell) => cell ?? "NULL").join("\t"),
      );
      const expected = lines.map((line) => Buffer.from(line, "latin1").toString());
      assert.ok(expected.length > 0, `${sql} returns no rows`);
      assert.deepEqual(rows.toSorted(), expected.toSorted());
    };
    return { name: `reads ${name}`, run: check };
  });
}
