// Reads PostgreSQL's timeline, which every promotion raises, and tells a refusal from a failure.

import { IoError } from "@sampan/env";
import pg from "pg";
import type { Database } from "./database.ts";

export type Timeline =
  | { readonly type: "known"; readonly number: number }
  /** A hosted service refuses the functions. Unless that is certain, the caller must ask again later. */
  | { readonly type: "hidden"; readonly isCertain: boolean }
  /** The query failed, which says nothing about the timeline. */
  | { readonly type: "not-read"; readonly error: IoError };

const attemptsMax = 3;
/** The function is denied, missing, not supported, or switched off. */
const refusals = /^(42501|42883|0A000|55000)$/;
/** Failures of a connection, a login, a transaction, a resource, a lock or the system; cancellations. */
const temporary = /^(08|25|28|3D|40|53|55P03|55006|57|58)/;

/** Only a refusal of every attempt counts. Throws if the server does not answer. */
export async function readTimeline(database: Database): Promise<Timeline> {
  let failure: IoError | null = null;
  let isCertain = true;
  for (let attempt = 0; attempt < attemptsMax; attempt += 1) {
    try {
      const sql = "SELECT pg_walfile_name(pg_current_wal_lsn()) AS file";
      const [log] = await database.query<{ file: string }>(sql, "any");
      if (log === undefined) throw database.unavailable("the reply is empty");
      return { type: "known", number: Number.parseInt(log.file.slice(0, 8), 16) };
    } catch (error) {
      if (!(error instanceof IoError && error.cause instanceof pg.DatabaseError)) throw error;
      const { code = "", severity } = error.cause;
      if (temporary.test(code) || severity === "FATAL") failure = error;
      isCertain &&= refusals.test(code);
    }
  }
  return failure === null ? { type: "hidden", isCertain } : { type: "not-read", error: failure };
}
