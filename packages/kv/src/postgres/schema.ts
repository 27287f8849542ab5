// Checks the server, and creates the store's schema if it is missing.

import { errorCode, IoError } from "@sampan/env";
import type { StoreHistory } from "../txn/txn.ts";
import type { PostgresStore } from "./contract.ts";
import { type Database, serverSql } from "./database.ts";
import { advisoryClass, schemaSql, schemaVersion } from "./schema-sql.ts";
import { readTimeline } from "./timeline.ts";

const serverVersionMin = 130_000;

export type Identity = Pick<PostgresStore, "id" | "fingerprint" | "timeline">;

/** Any number of processes may call this at once. */
export async function openSchema(database: Database, name: string): Promise<Identity> {
  const { address, schema } = database;
  const [server] = await database.query<{ version: number; is_standby: boolean; exists: boolean }>(
    `SELECT current_setting('server_version_num')::int AS version, pg_is_in_recovery() AS is_standby,
      to_regclass('${schema}.store') IS NOT NULL AS exists`,
  );
  if (server === undefined || server.version < serverVersionMin) {
    throw new IoError("incompatible", `cannot use ${address}: PostgreSQL 13 or later is required`);
  }
  if (server.is_standby) {
    throw new IoError(
      "unavailable",
      `cannot use ${address}: the server is a read-only standby; connect to the primary`,
    );
  }
  if (!server.exists) await createSchema(database, name);

  const [store] = await database.query<{ version?: unknown; id?: unknown }>(
    `SELECT * FROM ${schema}.store LIMIT 1`,
  );
  if (typeof store?.version !== "number" || typeof store.id !== "string") throw occupied(address);
  if (store.version > schemaVersion) {
    throw new IoError(
      "incompatible",
      `cannot use ${address}: its schema has version ${store.version}, and this release supports ` +
        `version ${schemaVersion}; upgrade Sampan`,
    );
  }
  const fingerprint = await readFingerprint(database);
  const timeline = await readTimeline(database);
  if (timeline.type === "not-read") throw timeline.error;
  return {
    id: store.id,
    fingerprint,
    timeline: timeline.type === "known" ? timeline.number : null,
  };
}

export function createHistory(database: Database): StoreHistory {
  let last: { readonly server: string; readonly timeline: string } | null = null;
  return {
    async identify() {
      const server = await readServer(database);
      if (last?.server === server) return last;
      const timeline = await readTimeline(database);
      if (timeline.type === "not-read") return { server, timeline: null };
      // If the server hides its timeline, every restart may have been a failover.
      const name = timeline.type === "known" ? timeline.number : server;
      const found = { server, timeline: `${await readFingerprint(database)}/${name}` };
      if ((await readServer(database)) !== server) {
        throw database.unavailable("the server was replaced while its timeline was read");
      }
      if (timeline.type === "known" || timeline.isCertain) last = found;
      return found;
    },
    pin: (server) => database.pin(BigInt(server)),
  };
}

async function readServer(database: Database): Promise<string> {
  const sql = `SELECT ${serverSql} AS server WHERE NOT pg_is_in_recovery()`;
  const [{ server } = {}] = await database.query<{ server?: string }>(sql, "any");
  if (server === undefined) throw database.unavailable("the server is a read-only standby");
  return server;
}

async function readFingerprint(database: Database): Promise<string> {
  const [local] = await database.query<{ oids: string; may_read_system: boolean }>(
    `SELECT oid || '/' || '${database.schema}.latest'::regclass::oid AS oids,
      has_function_privilege('pg_control_system()', 'EXECUTE') AS may_read_system
    FROM pg_database WHERE datname = current_database()`,
    "any",
  );
  if (local === undefined) throw database.unavailable("the reply is empty");
  if (!local.may_read_system) return local.oids;
  const [system] = await database.query<{ id: string }>(
    "SELECT system_identifier AS id FROM pg_control_system()",
    "any",
  );
  return `${system?.id}/${local.oids}`;
}

async function createSchema(database: Database, name: string): Promise<void> {
  const { address, schema } = database;
  // CREATE SCHEMA IF NOT EXISTS would need the privilege even if an administrator made the schema.
  const sql = `DO $create$ BEGIN
    PERFORM pg_advisory_xact_lock(${advisoryClass}, 0), set_config('synchronous_commit', 'on', true);
    IF NOT EXISTS (SELECT FROM pg_namespace WHERE nspname = '${name}') THEN
      CREATE SCHEMA ${schema};
    END IF;
    IF NOT EXISTS (SELECT FROM pg_tables WHERE schemaname = '${name}' AND tablename = 'store') THEN
      EXECUTE $schema$ ${schemaSql(schema)} $schema$;
    END IF;
  END $create$`;
  try {
    await database.query(sql);
  } catch (error) {
    const state = error instanceof IoError ? errorCode(error.cause) : null;
    if (state === "42P07" || state === "42723") throw occupied(address);
    if (state !== "42501") throw error;
    throw new IoError(
      "denied",
      `cannot create the schema in ${address}: permission denied; grant the user CREATE on the ` +
        `database, or run CREATE SCHEMA ${schema} AUTHORIZATION <user>`,
      error,
    );
  }
}

function occupied(address: string): IoError {
  return new IoError(
    "incompatible",
    `cannot use ${address}: the schema holds another application's tables; choose another one ` +
      "with ?schema=NAME",
  );
}
