// One PostgreSQL server that a test owns.

import { type ChildProcess, execFile, spawn } from "node:child_process";
import { once } from "node:events";
import { chownSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { promisify } from "node:util";
import { freePort } from "@sampan/env/testing/ports";
import pg from "pg";
import { killServer } from "./kill.ts";
import { findPostgres, postgresMissing, serverAccount } from "./programs.ts";

export interface PostgresOptions {
  /** Requires this password (SCRAM). URLs include it. */
  readonly password?: string;
  /** Accepts only TLS, with a self-signed certificate for 127.0.0.1. URLs have no `sslmode`. */
  readonly tls?: boolean;
  /** Starts as an asynchronous standby of this server, which must need no password or TLS. */
  readonly standbyOf?: TestPostgres;
  /** Overrides postgresql.conf. `fsync` is off by default, which is safe against `kill`. */
  readonly settings?: Readonly<Record<string, string>>;
}

export interface TestPostgres {
  readonly port: number;
  /** The certificate to trust. Null without TLS. */
  readonly caFile: string | null;
  /** Creates an empty database and returns its URL, for the superuser `postgres`. */
  createDatabase(): Promise<string>;
  /** Runs SQL as the superuser, in the database of `url` or else in `postgres`. */
  query(sql: string, url?: string): Promise<Record<string, unknown>[]>;
  /** Sends SIGKILL to all of the server's processes. The data stays. */
  kill(): Promise<void>;
  /** Shuts down cleanly and disconnects the clients. The data stays. */
  stop(): Promise<void>;
  /** Stops the server if it runs, starts it on the same port, and waits until it is ready. */
  restart(): Promise<void>;
  /** Stops the server and removes its data. Idempotent. */
  close(): Promise<void>;
}

const host = "127.0.0.1";
const logCharactersMax = 8_000;
const run = promisify(execFile);

/** Throws if PostgreSQL is not installed: see `postgresMissing`. */
export async function startPostgres(options: PostgresOptions = {}): Promise<TestPostgres> {
  const bin = findPostgres();
  if (bin === null) throw new Error(String(postgresMissing()));
  const port = await freePort();
  const account = serverAccount();
  const root = mkdtempSync(join(tmpdir(), "sampan-postgres-"));
  if (account !== null) chownSync(root, account.uid, account.gid);
  const data = join(root, "data");
  const { PATH, LD_LIBRARY_PATH } = process.env;
  const asServer = { ...account, cwd: root, env: { PATH, LD_LIBRARY_PATH, LC_ALL: "C" } };
  const settings = {
    port: String(port),
    listen_addresses: host,
    unix_socket_directories: "",
    // Files in the data directory, so that a killed server leaves nothing in /dev/shm.
    dynamic_shared_memory_type: "mmap",
    shared_buffers: "32MB",
    fsync: "off",
    ssl: options.tls ? "on" : "off",
    ...options.settings,
  };
  let server: ChildProcess | null = null;

  async function initialize(): Promise<void> {
    if (options.standbyOf !== undefined) {
      const source = ["-h", host, "-p", String(options.standbyOf.port), "-U", "postgres"];
      await run(
        `${bin}/pg_basebackup`,
        ["-D", data, "-R", "-N", "-c", "fast", ...source],
        asServer,
      );
      return;
    }
    const passwordFile = join(root, "password");
    writeFileSync(passwordFile, options.password ?? "unused");
    const flags = ["-D", data, "-U", "postgres", "-E", "UTF8", "--pwfile", passwordFile];
    await run(`${bin}/initdb`, [...flags, "--no-sync", "-A", "trust"], asServer);
    const method = options.password === undefined ? "trust" : "scram-sha-256";
    const rule = `${options.tls ? "hostssl" : "host"} all all ${host}/32 ${method}\n`;
    writeFileSync(join(data, "pg_hba.conf"), rule.replace("all", "all,replication"));
    if (!options.tls) return;
    const request = "req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 2";
    const names = ["-subj", "/CN=test database", "-addext", `subjectAltName=IP:${host}`];
    const files = ["-keyout", join(data, "server.key"), "-out", join(data, "server.crt")];
    await run("openssl", [...request.split(" "), ...names, ...files], asServer);
  }

  async function start(): Promise<void> {
    const flags = Object.entries(settings).flatMap(([name, value]) => ["-c", `${name}=${value}`]);
    // If this process dies, the kernel sends SIGQUIT and the server shuts down at once.
    const command = ["--pdeathsig", "QUIT", `${bin}/postgres`, "-D", data, ...flags];
    const child = spawn("setpriv", command, { ...asServer, stdio: ["ignore", "ignore", "pipe"] });
    server = child;
    let log = "";
    await new Promise<void>((resolve, reject) => {
      child.stderr.on("data", (chunk) => {
        log = log.slice(-logCharactersMax) + chunk;
        if (log.includes("database system is ready to accept")) resolve();
      });
      child.on("error", reject);
      child.on("close", () => reject(new Error(`PostgreSQL did not start:\n${log}`)));
    });
  }

  async function end(how: (pid: number) => unknown): Promise<void> {
    const child = server;
    server = null;
    if (child?.pid === undefined || child.exitCode !== null || child.signalCode !== null) return;
    await Promise.all([once(child, "exit"), how(child.pid)]);
  }

  const stop = () => end((pid) => process.kill(pid, "SIGINT"));

  async function close(): Promise<void> {
    await end((pid) => process.kill(pid, "SIGQUIT"));
    rmSync(root, { recursive: true, force: true });
  }

  async function query(sql: string, url?: string): Promise<Record<string, unknown>[]> {
    const client = new pg.Client({
      host,
      port,
      user: "postgres",
      password: options.password,
      database: url === undefined ? "postgres" : new URL(url).pathname.slice(1),
      ssl: options.tls ? { rejectUnauthorized: false } : false,
    });
    // A lost connection also rejects the query.
    client.on("error", () => {});
    await client.connect();
    try {
      return (await client.query(sql)).rows;
    } finally {
      await client.end();
    }
  }

  try {
    await initialize();
    await start();
  } catch (error) {
    await close();
    throw error;
  }
  let databases = 0;
  return {
    port,
    caFile: options.tls ? join(data, "server.crt") : null,
    async createDatabase() {
      const name = `test_${++databases}`;
      await query(`CREATE DATABASE ${name}`);
      const secret =
        options.password === undefined ? "" : `:${encodeURIComponent(options.password)}`;
      return `postgres://postgres${secret}@${host}:${port}/${name}`;
    },
    query,
    kill: () => end((pid) => killServer(pid, data)),
    stop,
    async restart() {
      await stop();
      await start();
    },
    close,
  };
}
