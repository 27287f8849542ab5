// Starts TiDB servers, and the store or cluster under them. Everything listens on loopback and
// writes into the folder of the run.

import { mkdir, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { freeAddress, freePort } from "@sampan/env/testing/ports";
import { startDaemon } from "../../harness/command.ts";
import { root } from "../../harness/root.ts";
import { startTikv, type TikvCluster } from "../../harness/tikv.ts";
import { eventually } from "../../harness/wait.ts";
import { ownProgram, programFolder } from "../built-programs.ts";
import type { BuiltNeed, Workspace } from "../client.ts";
import { type StartedCluster, start } from "../kv/store.ts";
import { connect, isError, type Login, type Reply, type Session } from "./sql.ts";

export type Site = Workspace;

/** The Go module that pins TiDB's version. */
export const serverModule = join(root, "test", "clients", "tidb", "server");

export const tidbNeed: BuiltNeed = {
  ...ownProgram("tidb-server", serverModule),
  module: "github.com/pingcap/tidb/cmd/tidb-server",
  // With Go's default flags, the build reuses any other build of TiDB on the machine.
  goFlags: "-p=2 -buildvcs=false",
};

export function tidbProgram(): string {
  return process.env["TIDB_SERVER"] || join(programFolder(tidbNeed), tidbNeed.command);
}

/** Runs `sampan kv up`, with the default settings apart from the addresses. */
export async function startNode(
  addresses: Readonly<Record<string, string>>,
  site: Site,
): Promise<StartedCluster> {
  const pd = await freeAddress();
  const folder = join(site.folder, "store");
  const environment = {
    SAMPAN_DATA: folder,
    SAMPAN_PD_LISTEN: pd,
    SAMPAN_STORE_LISTEN: await freeAddress(),
    SAMPAN_STATUS_LISTEN: "off",
    ...addresses,
  };
  const how = { environment, logFile: `${folder}.log`, sign: '"msg":"ready"' };
  return { pd, ...(await start(["kv", "up"], how, site)) };
}

/** Each node of a cluster is a store and a PD member. */
export async function startNodes(
  nodes: number,
  site: Site,
  environment: Readonly<Record<string, string>> = {},
): Promise<StartedCluster> {
  if (nodes === 1) return startNode(environment, site);
  const pd = await freeAddress(nodes);
  const folder = join(site.folder, "store");
  const logFile = `${folder}.log`;
  const args = [
    ...["kv", "cluster", "up", "--nodes", `${nodes}`, "--drivers", `${nodes}`, "--data", folder],
    ...["--pd-listen", pd, "--store-port", `${await freePort(nodes)}`],
  ];
  return {
    pd,
    ...(await start(args, { environment, logFile, sign: "The cluster is ready." }, site)),
  };
}

/** Runs one store of the real TiKV, and its PD. Throws unless BENCH_TIKV names their folder. */
export async function startRealTikv(site: Site): Promise<TikvCluster> {
  const cluster = await startTikv(join(site.folder, "tikv"));
  site.atEnd(cluster.stop);
  return cluster;
}

export interface TidbOptions {
  /** PD's address, or null for unistore, TiDB's built-in store. */
  readonly pd: string | null;
  /** Defaults to `warn`. */
  readonly logLevel?: "info" | "warn";
  /** Lines of TOML with dotted keys. */
  readonly settings?: readonly string[];
  readonly environment?: Readonly<Record<string, string>>;
}

export interface TidbServer {
  /** The SQL port, which stays the same after a restart. */
  readonly port: number;
  restart(): Promise<void>;
}

const bootstrapMsMax = 600_000;

/** Returns the SQL port, once the server accepts connections. */
export async function startTidb(options: TidbOptions, site: Site): Promise<number> {
  return (await startTidbServer(options, site)).port;
}

export async function startTidbServer(options: TidbOptions, site: Site): Promise<TidbServer> {
  const port = await freePort(2);
  const folder = join(site.folder, `tidb-${port}`);
  await mkdir(folder);
  const inFolder = (name: string) => JSON.stringify(join(folder, name));
  const settings = [
    'host = "127.0.0.1"',
    'advertise-address = "127.0.0.1"',
    `port = ${port}`,
    `socket = ${inFolder("socket")}`,
    `temp-dir = ${inFolder("temp")}`,
    `tmp-storage-path = ${inFolder("spill")}`,
    "enable-telemetry = false",
    'status.status-host = "127.0.0.1"',
    `status.status-port = ${port + 1}`,
    `log.level = "${options.logLevel ?? "warn"}"`,
    ...(options.settings ?? []),
  ];
  await writeFile(join(folder, "tidb.toml"), `${settings.join("\n")}\n`);
  const store = options.pd === null ? "unistore" : "tikv";
  const args = [
    "-config",
    "tidb.toml",
    "-store",
    store,
    "-path",
    options.pd ?? join(folder, "data"),
  ];
  const launch = async () => {
    const daemon = startDaemon(tidbProgram(), args, {
      directory: folder,
      environment: { TMPDIR: folder, ...options.environment },
      logFile: tidbLog(port, site),
    });
    site.atEnd(daemon.stop);
    const session = await daemon.waitFor("TiDB to accept connections", () => connect(port), {
      timeoutMs: bootstrapMsMax,
      pollMs: 250,
      retryErrors: true,
    });
    await session.close();
    return daemon;
  };
  let running = await launch();
  const restart = async () => {
    await running.stop();
    running = await launch();
  };
  return { port, restart };
}

/** Returns the path of the log of the TiDB at this port. */
export function tidbLog(port: number, site: Site): string {
  return join(site.folder, `tidb-${port}`, "log");
}

/** Opens a session that is closed at the end of the run. */
export async function openSession(port: number, site: Site, login: Login = {}): Promise<Session> {
  const session = await connect(port, login);
  site.atEnd(session.close);
  return session;
}

/** Runs SQL. Returns null if it failed or its outcome is unknown. */
export type LastingSession = (sql: string) => Promise<readonly Reply[] | null>;

/** Connects again if the connection closes, which is also how TiDB reports an unknown outcome. */
export async function openLastingSession(
  port: number,
  site: Site,
  login: Login,
): Promise<LastingSession> {
  let session = await openSession(port, site, login);
  return async (sql) => {
    try {
      const outcome = await session.attempt(sql);
      if (!isError(outcome)) return outcome;
      await session.rows("rollback");
    } catch {
      await session.close();
      const open = () => openSession(port, site, login);
      session = await eventually("TiDB to accept connections", open, { pollMs: 250 });
    }
    return null;
  };
}

/** Returns a function that runs a write, and returns false if it failed or its outcome is unknown. */
export async function openWriter(
  port: number,
  site: Site,
  login: Login,
): Promise<(sql: string) => Promise<boolean>> {
  const run = await openLastingSession(port, site, login);
  return async (sql) => (await run(sql)) !== null;
}
