// Starts a TiKV and a Sampan that each have one store.

import { join } from "node:path";
import { createNodeEnv } from "@sampan/env/node";
import { freeAddress } from "@sampan/env/testing/ports";
import { createGrpcTransport, type RpcConnection, type Transport } from "@sampan/kv/client";
import type { ApiVersion } from "@sampan/kv/core";
import { startTikv } from "../../harness/tikv.ts";
import type { Workspace } from "../client.ts";
import { start } from "../kv/store.ts";
import type { Endpoint } from "./store.ts";

const tikvSettings = [
  // By default, TiKV collects versions only when RocksDB happens to compact their file.
  "gc.enable-compaction-filter = false",
  "gc.ratio-threshold = 0.9",
  // By default, TiKV refuses some timestamps that are ahead of PD's time, unless TiDB sends them.
  'storage.max-ts.action-on-invalid-update = "log"',
  // By default, a pessimistic lock is acknowledged early and kept in memory, where ResolveLock without
  // keys misses it, and ScanLock shows an older copy from the disk instead.
  "pessimistic-txn.pipelined = false",
  "pessimistic-txn.in-memory = false",
  // By default, TiKV drops a client that stalls for three seconds, as on a busy machine.
  'server.grpc-keepalive-timeout = "120s"',
  // A split for load would move the boundaries that the scripts rely on.
  "split.qps-threshold = 1000000",
  "split.region-cpu-overload-threshold-ratio = 0.0",
];

export async function startServers(
  api: ApiVersion,
  { folder, atEnd }: Workspace,
): Promise<{ readonly tikv: Endpoint; readonly sampan: Endpoint }> {
  const options = { apiVersion: api === "v2" ? 2 : 1, ttl: api !== "v1" } as const;
  const tikv = await startTikv(join(folder, "tikv"), { ...options, settings: tikvSettings });
  atEnd(() => tikv.stop());

  const pd = await freeAddress();
  const environment = {
    SAMPAN_DATA: join(folder, "sampan"),
    SAMPAN_PD_LISTEN: pd,
    SAMPAN_STORE_LISTEN: await freeAddress(),
    SAMPAN_STATUS_LISTEN: "off",
    SAMPAN_API_VERSION: api,
  };
  const logFile = join(folder, "sampan.log");
  await start(["kv", "up"], { environment, logFile, sign: '"msg":"ready"' }, { atEnd });

  const grpc = createGrpcTransport();
  const transport: Transport = {
    connect(address): RpcConnection {
      const connection = grpc.connect(address);
      atEnd(async () => connection.close());
      return connection;
    },
  };
  const { clock } = createNodeEnv({
    service: "differential",
    log: { level: "error", format: "json" },
  });
  return { tikv: { transport, clock, pd: tikv.pd }, sampan: { transport, clock, pd } };
}
