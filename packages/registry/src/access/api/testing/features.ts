// The features of the management API, for tests that run them without the /v2/ API.

import type { Env } from "@sampan/env";
import type { Store } from "@sampan/kv/txn";
import { computeDigest, type Digest, type DigestAlgorithm } from "@sampan/oci/model";
import type { BlobBody, BlobStore } from "../../../base/blobs/blobs.ts";
import { readBlobBody } from "../../../base/blobs/whole-body.ts";
import { LoopRunner } from "../../../base/meta/loop-runner.ts";
import { createDistributionServices } from "../../../content/distribution/create.ts";
import { createBackupFeature } from "../../../recovery/backup/feature.ts";
import { createFeatures } from "../../../registry.ts";
import { createConnect } from "../../../remote/registries/connection.ts";
import { createSecurityArea } from "../../../security/features.ts";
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
