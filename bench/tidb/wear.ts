// The events after which a store must be as fast as before: a large transaction and a dropped table.

import { tikvpb } from "@sampan/kv/proto";
import { connectRpc } from "@sampan/kv/rpc/client";
import { waitFor } from "#harness/wait";
import { type Side, storeOf } from "./side.ts";
import type { Table } from "./sysbench.ts";

/** The transaction inserts every row of its source this many times. */
export const copiesPerTransaction = 2;

/** Fills a new table in one pessimistic transaction, and then drops it. */
export async function fillAndDropTable(side: Side, source: Table): Promise<void> {
  const { session } = side;
  const [from, table] = [`${source.database}.sbtest1`, `${source.database}.dropped`];
  // TiDB leaves gaps in automatic IDs, and sysbench adds rows there.
  const sourceRows = Number(await session.value(`SELECT COUNT(*) FROM ${from}`));
  const expected = copiesPerTransaction * sourceRows;
  await session.rows(`CREATE TABLE ${table} LIKE ${from}`);
  await session.rows("BEGIN PESSIMISTIC");
  for (let copy = 0; copy < copiesPerTransaction; copy += 1) {
    await session.rows(`INSERT INTO ${table} (k, c, pad) SELECT k, c, pad FROM ${from}`);
  }
  await session.rows("COMMIT");
  const count = Number(await session.value(`SELECT COUNT(*) FROM ${table}`));
  if (count !== expected) throw new Error(`the transaction wrote ${count} rows, not ${expected}`);
  await session.rows(`DROP TABLE ${table}`);
  await destroyDroppedRanges(side);
}

/** TiDB's GC sends the same requests, but at least ten minutes later, when the load has ended. */
async function destroyDroppedRanges(side: Side): Promise<void> {
  const query = `SELECT start_key, end_key FROM mysql.gc_delete_range WHERE job_id IN
    (SELECT job_id FROM information_schema.ddl_jobs
      WHERE job_type = 'drop table' AND table_name = 'dropped')`;
  const ranges = await waitFor("the range of the dropped table", () => side.session.rows(query), {
    until: (rows) => rows.length > 0,
  });
  const { hostname: host, port } = new URL(storeOf(side).storeUrl);
  const connection = connectRpc({ host, port: Number(port) });
  try {
    for (const [start, end] of ranges) {
      const { error } = await connection.client(tikvpb.Tikv).UnsafeDestroyRange({
        context: {},
        startKey: Buffer.from(start ?? "", "hex"),
        endKey: Buffer.from(end ?? "", "hex"),
      });
      if (error !== "") throw new Error(`UnsafeDestroyRange failed: ${error}`);
    }
  } finally {
    connection.close();
  }
}
