// Reads from Harbor's PostgreSQL what its API does not return: hashes, encrypted secrets, and the
// accessories that no subject leads to.

import { type Env, errorCode, IoError } from "@sampan/env";
import { decryptRows } from "./encryption.ts";
import { queries, type Row } from "./queries.ts";

export interface HarborDatabase {
  find(kind: Row["kind"], name: string): Row | undefined;
  all(kind: Row["kind"]): readonly Row[];
}

export interface DatabaseOptions {
  readonly url: string;
  /** The content of Harbor's `secretkey` file. */
  readonly secretKey: Uint8Array;
  /** The environment, for libpq's variables such as PGPASSWORD. */
  readonly variables: Readonly<Record<string, string | undefined>>;
}

/** The number of the migration of Harbor 2.8.0. */
const schemaVersionMin = 110;
const rowsOfKindMax = 200_000;
const timeoutMs = 120_000;
/** The SQLSTATEs of an unknown table and an unknown column. */
const unknownNames = ["42P01", "42703"];

/** Throws an `IoError` if the schema is too old or the key is wrong. */
export async function readHarborDatabase(
  env: Env,
  options: DatabaseOptions,
): Promise<HarborDatabase> {
  return openRows(await readRows(env, options), options.secretKey);
}

export async function readRows(env: Env, { url, variables }: DatabaseOptions): Promise<Row[]> {
  const { readPostgres } = await import("@sampan/kv/postgres");
  const statements = Object.entries(queries).map(
    ([kind, query]) => `SELECT '${kind}' AS kind, ${query} LIMIT ${rowsOfKindMax + 1}`,
  );
  try {
    return await readPostgres<Row>(env, { url, variables, timeoutMs }, statements);
  } catch (error) {
    if (!(error instanceof IoError && unknownNames.includes(errorCode(error.cause) ?? ""))) {
      throw error;
    }
    throw unusable(
      `it lacks the tables of Harbor 2.8 or later (${error.message}); ` +
        'Harbor usually names its database "registry"',
    );
  }
}

export function openRows(rows: readonly Row[], secretKey: Uint8Array): HarborDatabase {
  const schema = rows.find(({ kind }) => kind === "schema");
  if (!(Number(schema?.name) >= schemaVersionMin)) {
    throw unusable("its schema is older than that of Harbor 2.8; upgrade Harbor first");
  }
  if (schema?.value === "true") {
    throw unusable(
      `its migration ${schema.name} has not finished; complete Harbor's upgrade first`,
    );
  }
  const kinds = new Map<string, Map<string, Row>>();
  for (const row of decryptRows(rows, secretKey)) {
    const named = kinds.get(row.kind) ?? new Map<string, Row>();
    kinds.set(row.kind, named.set(row.name, row));
    if (named.size > rowsOfKindMax) {
      throw unusable(`it has more than ${rowsOfKindMax} rows of the kind "${row.kind}"`);
    }
  }
  return {
    find: (kind, name) => kinds.get(kind)?.get(name),
    all: (kind) => [...(kinds.get(kind)?.values() ?? [])],
  };
}

function unusable(reason: string): IoError {
  return new IoError("incompatible", `cannot use Harbor's database: ${reason}`);
}
