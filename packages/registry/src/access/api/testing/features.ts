// The features of the management API, for tests that run them without the /v2/ API.

import type { Env } from "@sampan/env";
import type { Store } from "@sampan/kv/txn";
import { computeDigest, type Digest, type DigestAlgorithm } from "@sampan/oci/model";
import type { BlobBody, BlobStore } from "../../blobs/blobs.ts";
import { readBlobBody } from "../../blobs/whole-body.ts";
import { createDistributionServices } from "../../distribution/create.ts";
import { createSecurityArea } from "../../features/areas/security.ts";
import { createBackupFeature } from "../../features/backup/index.ts";
import { createConnect } from "../../features/registries/connection.ts";
import { LoopRunner } from "../../meta/loop-runner.ts";
import { createFeatures } from "../../registry.ts";
import type { Feature } from "../feature.ts";

export const testOptions = {
  version: "1.2.3",
  externalUrl: null,
  graceMs: 60_000,
  instance: "test",
};

/** Hashes a blob in memory, without the registry's worker threads. */
async function hash(body: BlobBody, algorithm: DigestAlgorithm): Promise<Digest> {
  return computeDigest(await readBlobBody(body), algorithm);
}

export function createTestFeatures(env: Env, store: Store, blobs: BlobStore): readonly Feature[] {
  // These services start no threads, so there is nothing to close.
  const { localRepository } = createDistributionServices(
    env,
    { store, blobs, auth: null, originOf: () => "", pulls: { note: () => {} } },
    { uploadExpiryMs: 0, hashWorkers: 0, sparseIndexes: false },
  );
  const deps = { store, blobs, hash, localRepository };
  const connect = createConnect(env, deps);
  const security = createSecurityArea(env, deps, testOptions);
  const backup = createBackupFeature(env, { ...deps, version: testOptions.version });
  const flushPulls = async (): Promise<void> => {};
  const rest = { connect, security, earlier: [backup], flushPulls, runner: new LoopRunner(env) };
  return createFeatures(env, { ...deps, ...rest }, testOptions).features;
}
