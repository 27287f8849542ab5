// A production client with which a check tests whether the cluster serves requests.

import { openClient, type RawClient } from "@sampan/kv/client";
import { encodeRegionKey, keyCoding } from "@sampan/kv/core";
import type { Host } from "../faults/outages.ts";
import { prefixOf } from "../kv-node/target.ts";
import type { SimulatedCluster } from "./feature.ts";

export interface ProbeClient {
  readonly raw: RawClient;
  /** Needs PD as well as the key's region. */
  write(key: string): Promise<void>;
  read(key: string): Promise<void>;
  regionKeyOf(key: string): Uint8Array;
}

/** `name` must be unique in the run. Network faults of the host affect the client. */
export async function openProbeClient(
  { pd, settings, wire, world }: SimulatedCluster,
  name: string,
  host: Host,
): Promise<ProbeClient> {
  const { env } = world.process(name);
  const transport = wire.transportOf(env, host);
  const { apiVersion } = settings.node;
  const keyspace = apiVersion === "v2" ? { keyspace: "DEFAULT" } : {};
  const client = await openClient(env, { transport }, { endpoints: pd.endpoints, ...keyspace });
  const isRaw = settings.keys === "raw";
  return {
    raw: client.raw,
    async write(key) {
      const transaction = await client.begin();
      if (isRaw) await client.raw.put(key, "here");
      else transaction.put(key, "here");
      await transaction.commit();
    },
    async read(key) {
      const transaction = await client.begin();
      await (isRaw ? client.raw.get(key) : transaction.get(key));
      await transaction.commit();
    },
    regionKeyOf(key) {
      const mode = isRaw ? "raw" : "transactional";
      const whole = Buffer.concat([prefixOf(apiVersion, mode), Buffer.from(key)]);
      return encodeRegionKey(keyCoding(apiVersion, mode), whole);
    },
  };
}
