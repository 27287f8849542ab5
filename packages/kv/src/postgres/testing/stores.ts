// Opens stores on one server that the tests of a file share. These tests run only in the
// `postgres` suite, which sets SAMPAN_TEST_POSTGRES.

import { after, type TestContext } from "node:test";
import type { Env } from "@sampan/env";
import { createNodeEnv } from "@sampan/env/node";
import { openPostgresStore, type PostgresOptions, type PostgresStore } from "../index.ts";
import { postgresMissing } from "./programs.ts";
import { startPostgres, type TestPostgres } from "./server.ts";

export const skip =
  process.env["SAMPAN_TEST_POSTGRES"] === "1" ? postgresMissing() : "needs npm run postgres";

/** A real clock that can also skip ahead. Skipping fires no timers. */
export function createTestEnv(): Env & { skipMs(ms: number): void } {
  const env = createNodeEnv({ service: "test", log: { level: "error", format: "json" } });
  let skippedMs = 0;
  return {
    ...env,
    clock: {
      now: () => env.clock.now(),
      monotonic: () => env.clock.monotonic() + skippedMs,
      sleep: (ms, signal) => env.clock.sleep(ms, signal),
      timer: (ms, fire) => env.clock.timer(ms, fire),
    },
    skipMs(ms) {
      skippedMs += ms;
    },
  };
}

/** Opens a store that is closed when the test ends. */
export async function openForTest(
  t: TestContext,
  options: PostgresOptions,
  env: Env = createTestEnv(),
): Promise<PostgresStore> {
  const store = await openPostgresStore(env, options);
  t.after(() => store.close());
  return store;
}

export interface TestSchema {
  readonly server: TestPostgres;
  readonly url: string;
  readonly name: string;
  /** Moves the wall clock that the schema's functions see to this offset from the real one. */
  shiftClock(ms: number): Promise<void>;
  count(table: string): Promise<number>;
}

/** Returns a function that names a new schema. The server starts on first use. */
export function sharedServer(options: Parameters<typeof startPostgres>[0] = {}) {
  let starting: Promise<TestPostgres> | null = null;
  let schemas = 0;
  after(async () => (await starting)?.close());
  return async (): Promise<TestSchema> => {
    starting ??= startPostgres(options);
    const server = await starting;
    const name = `s${++schemas}`;
    return {
      server,
      name,
      url: `postgres://postgres@127.0.0.1:${server.port}/postgres?schema=${name}`,
      async shiftClock(ms) {
        await server.query(`CREATE OR REPLACE FUNCTION ${name}.wall_ms() RETURNS bigint LANGUAGE sql
          AS $$ SELECT (date_part('epoch', clock_timestamp()) * 1000)::bigint + ${ms} $$`);
      },
      async count(table) {
        const [row] = await server.query(`SELECT count(*) FROM ${name}.${table}`);
        return Number(row?.["count"]);
      },
    };
  };
}
