// A cluster in a temporary directory, whose agents join without a network.

import { cp, mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { assert, type Env } from "@sampan/env";
import { type Cluster, openCluster } from "../authority.ts";
import { identityOf } from "../credentials.ts";
import type { NodeIdentity } from "../identity.ts";
import { createNodeKey, writeJoin } from "../node-key.ts";

export interface TestCluster {
  readonly cluster: Cluster;
  /** The key directory, inside a new temporary directory. */
  readonly directory: string;
  agent(): Promise<NodeIdentity>;
  remove(): Promise<void>;
}

export interface TestClusterOptions {
  /** Creates another supernode of that cluster from a copy of its directory. */
  readonly copyOf?: TestCluster;
}

export async function createTestCluster(
  env: Env,
  options: TestClusterOptions = {},
): Promise<TestCluster> {
  const parent = await mkdtemp(join(tmpdir(), "sampan-cluster-"));
  const directory = join(parent, "cluster");
  if (options.copyOf !== undefined)
    await cp(options.copyOf.directory, directory, { recursive: true });
  const cluster = await openCluster(env, directory);
  return {
    cluster,
    directory,
    agent: async () => {
      const key = await createNodeKey();
      const joined = cluster.admit(writeJoin(cluster.createToken(60_000), key));
      assert(joined.ok, "a valid join request was rejected");
      const identity = identityOf(key, joined.value);
      assert(identity !== null, "the certificate does not match its key");
      return identity;
    },
    remove: () => rm(parent, { recursive: true }),
  };
}
