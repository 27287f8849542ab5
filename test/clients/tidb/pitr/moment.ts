// The content of the bank's database at one timestamp, which a restore must reproduce.

import assert from "node:assert/strict";
import { waitFor } from "../../../harness/wait.ts";
import type { Row, Session } from "../sql.ts";
import { timestampOf } from "../timestamps.ts";

export interface Moment {
  readonly timestamp: bigint;
  readonly tables: Readonly<Record<string, Table>>;
}

interface Table {
  readonly definition: readonly Row[];
  readonly rows: readonly Row[];
}

const logicalBits = 18n;

/** Rows may change meanwhile, but the schema may not. */
export async function recordMoment(source: Session): Promise<Moment> {
  // AS OF TIMESTAMP takes whole milliseconds, so this waits for one after all earlier commits.
  const nowMs = async () => (await timestampOf(source)) >> logicalBits;
  const startMs = await nowMs();
  const ms = await waitFor("PD's time to advance", nowMs, { until: (each) => each > startMs });
  const timestamp = ms << logicalBits;
  return {
    timestamp,
    tables: await readTables(source, `as of timestamp tidb_parse_tso(${timestamp})`),
  };
}

/** Also checks that the restored tables take writes, and that their IDs continue. */
export async function assertRestored(target: Session, { tables }: Moment): Promise<void> {
  await target.rows("use bank");
  assert.deepEqual(await readTables(target, ""), tables);
  for (const name of Object.keys(tables)) await target.rows(`admin check table ${name}`);
  const lastId = await target.value("select max(id) from notes");
  await target.rows("insert into notes (body) values ('new'); update accounts set balance = 0");
  assert.equal(await target.value(`select body from notes where id > ${lastId}`), "new");
  assert.equal(await target.value("select sum(balance) from accounts"), "0");
}

async function readTables(session: Session, asOf: string): Promise<Moment["tables"]> {
  const tables: Record<string, Table> = {};
  for (const [name] of await session.rows("show tables")) {
    const columns = name === "notes" ? "id, length(body), md5(body)" : "*";
    tables[`${name}`] = {
      definition: await session.rows(`describe ${name}`),
      rows: await session.rows(`select ${columns} from ${name} ${asOf} order by id`),
    };
  }
  return tables;
}
