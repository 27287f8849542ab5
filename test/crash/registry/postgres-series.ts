// Crash rounds against two registries that share a PostgreSQL database and an S3 bucket.

import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import type { Random } from "@sampan/env";
import { createNodeEnv } from "@sampan/env/node";
import { freeAddress } from "@sampan/env/testing/ports";
import { openPostgresStore } from "@sampan/kv/postgres";
import { startPostgres, type TestPostgres } from "@sampan/kv/postgres/testing";
import type { Snapshot } from "@sampan/kv/txn";
import { ensurePostgres } from "../../postgres/install.ts";
import { findWeed, type SeaweedFs, startSeaweedFs } from "../../s3/seaweedfs.ts";
import type { PlainOptions } from "../command-line.ts";
import { type Client, createClient } from "./client.ts";
import {
  type Deployment,
  type DrawnFault,
  type RegistryRoundReport,
  runDeploymentRounds,
} from "./deployment-series.ts";
import type { SeriesResult } from "./series.ts";
import { type Server, startProgram } from "./server.ts";

const password = "crash-test-password";
const atMsMin = 200;
const atMsMax = 1_500;
const awayMsMax = 1_500;

/** Stops at the first round that fails. Runs no round if a server cannot be installed. */
export async function runRegistryPostgresSeries(
  options: Pick<PlainOptions, "rounds" | "seed">,
  report: (round: RegistryRoundReport) => void,
): Promise<SeriesResult> {
  const weed = await findWeed();
  const missing =
    weed === null ? "neither weed nor micromamba is installed" : await ensurePostgres();
  if (weed === null || missing !== null) {
    process.stdout.write(`skipped: ${missing}\n`);
    return { passed: 0, left: null };
  }
  const directory = mkdtempSync(join(tmpdir(), "sampan-crash-registry-postgres-"));
  const closers: (() => Promise<void>)[] = [];
  try {
    const s3 = await startSeaweedFs(weed, directory);
    closers.push(s3.stop);
    const postgres = await startPostgres();
    closers.push(postgres.close);
    const url = await postgres.createDatabase();
    const deployment = new PostgresDeployment({ directory, postgres, url, bucket: s3.place });
    closers.push(() => deployment.killRegistries());
    await deployment.startRegistries();
    const passed = await runDeploymentRounds(deployment, options, report);
    if (passed < options.rounds) return { passed, left: directory };
  } finally {
    for (const close of closers.reverse()) await close();
  }
  rmSync(directory, { recursive: true });
  return { passed: options.rounds, left: null };
}

interface Services {
  readonly directory: string;
  readonly postgres: TestPostgres;
  /** The URL of the database. */
  readonly url: string;
  readonly bucket: SeaweedFs["place"];
}

interface Registry {
  readonly name: string;
  readonly listen: string;
  server: Server | null;
  /** If false, clients use only the other registry. */
  isInService: boolean;
}

class PostgresDeployment implements Deployment {
  readonly pauseMsMax = 20;
  readonly #services: Services;
  readonly #registries: Registry[] = [];

  constructor(services: Services) {
    this.#services = services;
  }

  /** Both start at once on the empty database and bucket, as the replicas of a new installation do. */
  async startRegistries(): Promise<void> {
    for (const name of ["registry-1", "registry-2"]) {
      this.#registries.push({
        name,
        listen: await freeAddress(),
        server: null,
        isInService: false,
      });
    }
    await Promise.all(this.#registries.map((registry) => this.#start(registry)));
  }

  /** Alternates between the registries like a load balancer, even within one upload. */
  connect(): Client {
    const routes = this.#registries.map((registry) => {
      return { registry, client: createClient(`http://${registry.listen}`, password) };
    });
    let requests = 0;
    return {
      send: async (call) => {
        const open = routes.filter(({ registry }) => registry.isInService);
        requests += 1;
        return (await open[requests % open.length]?.client.send(call)) ?? null;
      },
      close: () => {
        for (const { client } of routes) client.close();
      },
    };
  }

  /** The victims take turns, so that any three rounds hit all of them. */
  drawFault(random: Random, seed: number): DrawnFault {
    const registry = this.#registries[seed % (this.#registries.length + 1)];
    const victim = registry?.name ?? "PostgreSQL";
    const awayMs = random.int(awayMsMax);
    return {
      victim,
      atMs: atMsMin + random.int(atMsMax - atMsMin),
      inject: async () => {
        await (registry === undefined
          ? this.#crashDatabase(awayMs)
          : this.#crash(registry, awayMs));
        return `${victim} killed, started after ${awayMs} ms`;
      },
    };
  }

  stopRegistries(): Promise<(number | null)[]> {
    return Promise.all(this.#registries.map(async ({ server }) => (await server?.stop()) ?? null));
  }

  async killRegistries(): Promise<void> {
    for (const { server } of this.#registries) await server?.kill();
  }

  async withSnapshot<Value>(read: (snapshot: Snapshot) => Promise<Value>): Promise<Value> {
    const env = createNodeEnv({ service: "crash", log: { level: "error", format: "pretty" } });
    const store = await openPostgresStore(env, { url: this.#services.url });
    try {
      const snapshot = await store.snapshot();
      return await read(snapshot).finally(() => snapshot.release());
    } finally {
      await store.close();
    }
  }

  async #crash(registry: Registry, awayMs: number): Promise<void> {
    await registry.server?.kill();
    registry.isInService = false;
    await sleep(awayMs);
    await this.#start(registry);
  }

  /** The registries must outlive the database and become ready again by themselves. */
  async #crashDatabase(awayMs: number): Promise<void> {
    await this.#services.postgres.kill();
    await sleep(awayMs);
    await this.#services.postgres.restart();
    for (const { server } of this.#registries) await server?.ready();
  }

  async #start(registry: Registry): Promise<void> {
    const { directory, url, bucket } = this.#services;
    registry.server = startProgram({
      args: ["serve", "registry"],
      environment: {
        SAMPAN_DATA: join(directory, registry.name),
        SAMPAN_STORE: url,
        SAMPAN_BLOBS: `s3://${bucket.bucket}`,
        SAMPAN_S3_ENDPOINT: bucket.endpoint ?? "",
        SAMPAN_S3_ACCESS_KEY: bucket.credentials?.accessKeyId ?? "",
        SAMPAN_S3_SECRET_KEY: bucket.credentials?.secretAccessKey ?? "",
        SAMPAN_LISTEN: registry.listen,
        SAMPAN_ADMIN_LISTEN: "off",
        SAMPAN_ADVISORY_FEED: "off",
        SAMPAN_ADMIN_PASSWORD: password,
      },
      logFile: join(directory, `${registry.name}.log`),
      origin: `http://${registry.listen}`,
    });
    await registry.server.ready();
    registry.isInService = true;
  }
}
