// A TiDB server, on Sampan, on TiKV or on unistore, the store that is built into TiDB. Apart from addresses,
// folders, telemetry and the log level, it has its default settings.

import { existsSync, mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { freePort } from "@sampan/env/testing/ports";
import { tidbProgram } from "#clients/tidb/servers";
import { type Running, startServer } from "../harness/process.ts";
import { BenchRefusal } from "../harness/result.ts";

export interface Tidb extends Running {
  readonly sqlPort: number;
}

/** The first start creates the system tables. */
const readyMsMax = 600_000;

export function requireTidb(): void {
  if (existsSync(tidbProgram())) return;
  throw new BenchRefusal(
    "TiDB is missing: set TIDB_SERVER, or run npm run clients -- tidb sql --install",
  );
}

/** `pd` is the address of PD, or null for unistore. */
export async function startTidb(directory: string, pd: string | null): Promise<Tidb> {
  const store = pd === null ? "unistore" : "tikv";
  const folder = join(directory, `tidb-on-${store}`);
  mkdirSync(folder);
  writeFileSync(join(folder, "tidb.toml"), "enable-telemetry = false\n");
  const sqlPort = await freePort(2);
  const flags = {
    config: "tidb.toml",
    store,
    path: pd ?? join(folder, "data"),
    host: "127.0.0.1",
    "advertise-address": "127.0.0.1",
    P: sqlPort,
    "status-host": "127.0.0.1",
    status: sqlPort + 1,
    socket: join(folder, "socket"),
    "temp-dir": join(folder, "temp"),
    L: "warn",
  };
  const server = await startServer({
    name: `TiDB on ${store}`,
    file: tidbProgram(),
    args: Object.entries(flags).map(([flag, value]) => `-${flag}=${value}`),
    env: { TMPDIR: folder },
    directory: folder,
    url: `http://127.0.0.1:${sqlPort + 1}`,
    readyPath: "/status",
    readyMsMax,
  });
  return { ...server, sqlPort };
}
