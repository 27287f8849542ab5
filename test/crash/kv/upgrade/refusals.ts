// Checks that the previous release exits with a clear error in a cluster whose features are enabled.

import assert from "node:assert/strict";
import { join } from "node:path";
import { freeAddress } from "@sampan/env/testing/ports";
import { type ReleasedVersion, releasedProgram } from "../../../clients/swarm/released.ts";
import { startProgram } from "../../registry/server.ts";
import type { LocalCluster } from "../cluster.ts";

/** Stops the cluster. */
export async function checkReleasedIsRefused(
  cluster: LocalCluster,
  directory: string,
  version: ReleasedVersion,
): Promise<void> {
  const pd = cluster.endpoints.join(",");
  const refused = async (role: "kv" | "pd", name: string, error: RegExp): Promise<void> => {
    const listen = await freeAddress();
    const settings =
      role === "kv"
        ? {
            SAMPAN_PD: pd,
            SAMPAN_API_VERSION: "v2",
            SAMPAN_STORE_LISTEN: listen,
            SAMPAN_STATUS_LISTEN: await freeAddress(),
          }
        : { SAMPAN_JOIN: pd, SAMPAN_NAME: name, SAMPAN_PD_LISTEN: listen };
    const server = startProgram({
      program: releasedProgram(version),
      args: ["serve", role],
      environment: { SAMPAN_DATA: join(directory, name), ...settings },
      logFile: join(directory, `${name}-refused.log`),
      origin: `http://${listen}`,
    });
    await assert.rejects(server.ready(), error).finally(() => server.kill());
  };
  await refused("kv", "store-4", /store \d+ runs a release that is too old for this cluster/);
  await refused("pd", "pd-4", /PD member pd-4 runs a release that is too old for this cluster/);
  // Release 0.1.0 knows no features, so the data format stops it.
  const onOwnData = version === "0.1.0" ? /has data format 2/ : /too old for this cluster/;
  await cluster.stores[0]?.server?.kill();
  await refused("kv", "store-1", onOwnData);
  await cluster.end();
  await refused("pd", "pd-1", onOwnData);
}
