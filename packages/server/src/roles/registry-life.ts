// The health of a registry: it is ready only while the metadata store and the blob store respond.

import type { Env } from "@sampan/env";
import type { BlobLocation, BlobStore } from "@sampan/registry/blobs";
import { createDependencyProbe } from "../admin/dependency-probe.ts";
import type { RecordStore } from "../storage/records.ts";
import { probeStore } from "../storage/store-probe.ts";
import { createLife, type Life } from "./life.ts";

/** A well-formed location that holds no blob; looking it up shows that the blob store responds. */
export const unusedLocation = "00/00000000-0000-0000-0000-000000000000" as BlobLocation;

export function createRegistryLife(env: Env, store: RecordStore, blobs: BlobStore): Life {
  const probes = [
    createDependencyProbe(env, "metadata store", () => probeStore(store)),
    createDependencyProbe(env, "blob store", () => blobs.stat(unusedLocation)),
  ];
  const life = createLife({
    stats: () => ({
      hasFailed: store.stats().hasFailed,
      isAway: probes.some((probe) => !probe.isReachable),
    }),
  });
  life.refresh = async () => {
    if (life.state === "ready") await Promise.all(probes.map((probe) => probe.refresh()));
  };
  return life;
}
