// Statements whose pushed-down part may not give what TiDB computes itself, or on which the store has
// differed from TiKV. The store must give TiKV's rows.

import assert from "node:assert/strict";
import { openSession, type Site } from "../servers.ts";
import { isError, type Session } from "../sql.ts";

const fixture = `
  create database if not exists corners; use corners; drop table if exists t; set sql_mode = '';
  create table t (n int primary key, x int, f double, j json, b varbinary(9), s varchar(20), d date,
    u varchar(9) collate utf8mb4_0900_bin);
  insert into t values
    (1, 0, -2, '-2', x'ff', '0000-00-00', '2023-01-01', 'é'),
    (2, 0, 2, '[1]', 'a', '2023-02-30', '2024-12-30', 'a'),
    (3, 0, 0, '0', x'c328', '2023-02-28', '0000-00-00', 'ab')`;

const defaults = "set sql_mode = default, default_week_format = default, timestamp = default";

function cornerCase(sql: string, setting?: string) {
  return { sql, settings: setting === undefined ? defaults : `${defaults}, ${setting}` };
}

export const cornerCases = [
  cornerCase("update t set x = 1 where cast(f as unsigned) > 5"),
  cornerCase("update t set x = 1 where cast(j as unsigned) > 5 and n <> 2"),
  cornerCase("delete from t where cast(f as unsigned) > 5"),
  cornerCase("select n from t where u like '_'"),
  cornerCase("select n from t where conv(case when n > 0 then x'ff' end, 10, 10) = '0'"),
  cornerCase("select n from t where not j"),
  cornerCase("select n from t where cast(s as date) is null"),
  cornerCase("select n from t where cast(s as date) is null", "sql_mode = 'ALLOW_INVALID_DATES'"),
  cornerCase("select n from t where week(d) = 1", "default_week_format = 1"),
];

export async function openCorners(port: number, site: Site): Promise<Session> {
  const session = await openSession(port, site);
  await session.rows(fixture);
  return session;
}

export async function checkCornerCases(tested: Session, tikv: Session): Promise<void> {
  const outcomesOn = async (session: Session) => {
    const outcomes = [];
    for (const { settings, sql } of cornerCases) {
      await session.rows(`${settings}; begin`);
      const replies = await session.attempt(sql);
      await session.rows("rollback");
      outcomes.push({ settings, sql, outcome: isError(replies) ? replies.code : replies });
    }
    return outcomes;
  };
  assert.deepEqual(await outcomesOn(tested), await outcomesOn(tikv));
}
