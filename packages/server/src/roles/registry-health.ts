// Lists the health checks that need the server's settings, files or ports. The registry's features
// declare the others.

import { SingleFlight } from "@sampan/env/async";
import { bindChecks, type HealthCheck } from "@sampan/env/health";
import type { NodeEnv } from "@sampan/env/node";
import type { BlobStore } from "@sampan/registry/blobs";
import type { Config } from "../config/config.ts";
import { certificateExpiry } from "../http/certificate.health.ts";
import type { CertificateReload } from "../http/certificate-reload.ts";
import type { BlobStoreState } from "../storage/blob-store.ts";
import { type DiskDeps, diskChecks } from "../storage/disk.health.ts";
import { measureDisks } from "../storage/disk-usage.ts";
import type { Records } from "../storage/records.ts";
import { storesChecks } from "../storage/stores.health.ts";
import { memoryBudgetSpent } from "./memory.health.ts";
import { unusedLocation } from "./registry-life.ts";

export interface RegistryHealthDeps {
  readonly config: Config;
  readonly version: string;
  readonly records: Records;
  readonly blobs: BlobStore;
  readonly blobState: BlobStoreState;
  /** Null if TLS is off. */
  readonly certificate: CertificateReload | null;
}

export function listServerChecks(env: NodeEnv, deps: RegistryHealthDeps): HealthCheck[] {
  const probe = oneAtATime(async () => {
    await deps.blobState.probe();
    // `/readyz` depends on this request, which a bucket can refuse although it allows listing.
    await deps.blobs.stat(unusedLocation);
  });
  const blobState = { ...deps.blobState, probe };
  return [
    ...bindChecks({ ...deps, blobState, clock: env.clock }, storesChecks),
    ...bindChecks({ ...deps, clock: env.clock }, [certificateExpiry]),
    ...bindChecks(diskDeps(env, deps), diskChecks),
    ...bindChecks(env, [memoryBudgetSpent]),
    ...(deps.records.clusterChecks ?? []),
  ];
}

/** A call on a mount that hangs holds a thread of the pool, so later runs wait for the same call. */
function oneAtATime<Value>(call: () => Promise<Value>): () => Promise<Value> {
  const flights = new SingleFlight<null, Value>();
  return () => flights.run(null, call);
}

function diskDeps(env: NodeEnv, { config, records }: RegistryHealthDeps): DiskDeps {
  const { directory, sharedBy } = records;
  const paths = [
    ...(config.blobs === null ? [directory.blobs] : []),
    ...(sharedBy === null ? [directory.kv] : []),
  ];
  return { env, dataDirectory: directory.path, measure: oneAtATime(() => measureDisks(paths)) };
}
