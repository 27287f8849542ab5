// The statements that need something which the store or PD lacks. Each must end with an error or a
// warning, and leave the database usable.

import assert from "node:assert/strict";
import type { Check } from "../client.ts";
import { checkUsable } from "./flashback.ts";
import { openSession, type Site } from "./servers.ts";
import { isError } from "./sql.ts";

const logs = "time > '2020-01-01' and time < '2100-01-01' and message like '%'";
const statements: Readonly<Record<string, RegExp>> = {
  "alter table lacking set tiflash replica 1": /tiflash server count: 0/,
  "select * from information_schema.cluster_load where type = 'tikv'": /Unimplemented/,
  [`select * from information_schema.cluster_log where type = 'pd' and ${logs}`]: /Unimplemented/,
  "select * from performance_schema.tikv_profile_cpu": /404/,
  "select * from performance_schema.pd_profile_memory": /404/,
  "select * from metrics_schema.up": /Prometheus address is not set/,
  "set config tikv `split.qps-threshold` = 1000": /bad request/,
};

export function unsupportedCheck(port: number, site: Site): Check {
  const run = async () => {
    const sql = await openSession(port, site, { database: "test" });
    await sql.rows("create table lacking (id int)");
    for (const [statement, expected] of Object.entries(statements)) {
      const outcome = await sql.attempt(statement);
      const said = isError(outcome) ? outcome.message : `${await sql.rows("show warnings")}`;
      assert.match(said, expected, statement);
    }
    await checkUsable(sql);
  };
  return { name: "ends each unsupported statement with an error or a warning", run };
}
