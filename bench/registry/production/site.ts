// What the production benchmark measures: two registries that share a database and a bucket.

import { mkdirSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { freeAddress } from "@sampan/env/testing/ports";
import { startPostgres, type TestPostgres } from "@sampan/kv/postgres/testing";
import { ensurePostgres } from "#postgres/install";
import { findWeed, type SeaweedFs, startSeaweedFs } from "#s3/seaweedfs";
import { adminPassword } from "../../contenders/sampan.ts";
import { type Running, startServer } from "../../harness/process.ts";
import { BenchRefusal } from "../../harness/result.ts";
import { type Relay, type S3Relay, startS3Relay, startSqlRelay } from "./relays.ts";

export const sqlDelayMs = 2;
export const s3DelayMs = 30;
const registriesCount = 2;

export interface Services {
  readonly directory: string;
  readonly postgres: TestPostgres;
  readonly bucket: SeaweedFs["place"];
}

/** An installation of any registry, as its clients see it. */
export interface Site {
  readonly urls: readonly string[];
  /** The password of admin. */
  readonly password: string;
  /** Of all registries, without the database and S3. */
  cpuSeconds(): number;
  /** Null if the benchmark did not start the installation. */
  readonly relays: Relays | null;
}

export interface Relays {
  readonly sql: Relay;
  readonly s3: S3Relay;
}

export interface SampanSite extends Site {
  readonly relays: Relays;
  /** The origins that serve `/metrics`. */
  readonly adminUrls: readonly string[];
  /** Starts the registries with these additional settings, after stopping any that run. */
  start(settings?: Readonly<Record<string, string>>): Promise<void>;
}

export async function withServices<Value>(
  use: (services: Services) => Promise<Value>,
): Promise<Value> {
  const weed = await findWeed();
  if (weed === null) throw new BenchRefusal("neither weed nor micromamba is installed");
  const missing = await ensurePostgres();
  if (missing !== null) throw new BenchRefusal(missing);
  const directory = mkdtempSync(join(tmpdir(), "sampan-bench-"));
  const s3 = startSeaweedFs(weed, directory);
  // These are PostgreSQL's defaults.
  const database = startPostgres({ settings: { fsync: "on", shared_buffers: "128MB" } });
  try {
    const [{ place: bucket }, postgres] = await Promise.all([s3, database]);
    return await use({ directory, postgres, bucket });
  } finally {
    await Promise.allSettled([
      s3.then(({ stop }) => stop()),
      database.then(({ close }) => close()),
    ]);
    rmSync(directory, { recursive: true, force: true });
  }
}

/** Gives `use` a site with an empty database and its own prefix in the bucket. It is not started. */
export async function withSampanSite<Value>(
  { directory, postgres, bucket }: Services,
  program: string,
  use: (site: SampanSite) => Promise<Value>,
): Promise<Value> {
  const store = new URL(await postgres.createDatabase());
  const name = store.pathname.slice(1);
  const sql = await startSqlRelay(postgres.port, sqlDelayMs);
  const s3 = await startS3Relay(Number(new URL(bucket.endpoint ?? "").port), s3DelayMs);
  store.port = String(sql.port);
  const places: { data: string; listen: string; admin: string }[] = [];
  for (let index = 0; index < registriesCount; index += 1) {
    const data = join(directory, `${name}-registry-${index}`);
    mkdirSync(data);
    places.push({ data, listen: await freeAddress(), admin: await freeAddress() });
  }
  let starts: Promise<Running>[] = [];
  let registries: Running[] = [];
  const stop = () => Promise.allSettled(starts.map(async (each) => (await each).stop()));
  const start: SampanSite["start"] = async (settings) => {
    await stop();
    starts = places.map(({ data, listen, admin }) =>
      startServer({
        name: "registry",
        file: process.execPath,
        args: [program, "serve", "registry"],
        directory: data,
        env: {
          SAMPAN_DATA: join(data, "data"),
          SAMPAN_STORE: store.href,
          SAMPAN_BLOBS: `s3://${bucket.bucket}/${name}`,
          SAMPAN_S3_ENDPOINT: `http://127.0.0.1:${s3.port}`,
          SAMPAN_S3_ACCESS_KEY: bucket.credentials?.accessKeyId ?? "",
          SAMPAN_S3_SECRET_KEY: bucket.credentials?.secretAccessKey ?? "",
          SAMPAN_LISTEN: listen,
          SAMPAN_ADMIN_LISTEN: admin,
          SAMPAN_ADMIN_PASSWORD: adminPassword,
          SAMPAN_ADVISORY_FEED: "off",
          SAMPAN_LOG_LEVEL: "warn",
          ...settings,
        },
        url: `http://${listen}`,
        readyPath: "/readyz",
      }),
    );
    registries = await Promise.all(starts);
  };
  try {
    return await use({
      urls: places.map(({ listen }) => `http://${listen}`),
      adminUrls: places.map(({ admin }) => `http://${admin}`),
      password: adminPassword,
      cpuSeconds: () => registries.reduce((sum, each) => sum + each.cpuSeconds(), 0),
      relays: { sql, s3 },
      start,
    });
  } finally {
    await stop();
    sql.close();
    s3.close();
  }
}

/** Runs preparations that are not measured. */
export async function withoutDelays<Value>(
  { relays }: Site,
  prepare: () => Promise<Value>,
): Promise<Value> {
  if (relays === null) return prepare();
  relays.sql.delayMs = 0;
  relays.s3.delayMs = 0;
  try {
    return await prepare();
  } finally {
    relays.sql.delayMs = sqlDelayMs;
    relays.s3.delayMs = s3DelayMs;
  }
}
