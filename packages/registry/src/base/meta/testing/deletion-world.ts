// Manifests and checks shared by the tests of deletion and of optional blobs.

import assert from "node:assert/strict";
import type { Digest } from "@sampan/oci/model";
import { computeDigest, mediaTypes, parseManifest } from "@sampan/oci/model";
import { deleteCondemned } from "../../../content/gc/delete-phase.store.ts";
import { condemnUnneeded } from "../../../content/gc/mark-phase.store.ts";
import { listWork } from "../../../content/gc/work-queue.ts";
import { setQuota } from "../../../content/quotas/quotas.store.ts";
import { createProject } from "../../../projects/lifecycle/project-creation.store.ts";
import type { ProjectName } from "../../core/project-name.ts";
import { brokenInvariants, listUsages } from "./invariants.ts";
import type { MetaWorld, TestManifest } from "./meta-world.ts";
import { countDue, digestOf, nowMs, repository, value } from "./meta-world.ts";

export const team = "team" as ProjectName;
export const app = repository("team/app");
export const by = { actor: "tester", nowMs };
export const foreignType = "application/vnd.oci.image.layer.nondistributable.v1.tar+gzip";

/** The size that `uploadBlobs` gives every blob. */
export const blobBytes = 7;

export function descriptor(mediaType: string, name: string) {
  return { mediaType, digest: digestOf(name), size: blobBytes };
}

/** An image whose `blobs` hold only its config: the test decides which layers to upload. */
export function imageOf(name: string, layers: readonly object[], more: object = {}): TestManifest {
  const config = descriptor(mediaTypes.ociConfig, `${name} config`);
  return manifestOf({ mediaType: mediaTypes.ociManifest, config, layers, ...more }, [
    config.digest,
  ]);
}

export function manifestOf(fields: object, blobs: readonly Digest[] = []): TestManifest {
  const bytes = Buffer.from(JSON.stringify({ schemaVersion: 2, ...fields }));
  return {
    digest: computeDigest(bytes),
    manifest: value(parseManifest(bytes, null)),
    bytes,
    blobs,
  };
}

/** Creates the project `team` with a storage limit. */
export async function createTeam({ calm }: MetaWorld): Promise<void> {
  value(await createProject(calm, { name: team, public: false, ...by }));
  value(await setQuota(calm, { project: team, hardBytes: 100_000_000, estimateBytes: 0, ...by }));
  await countDue(calm);
}

/** Checks the invariants, which recount the quota, and returns the usage of `team`. */
export async function usedBytes({ read }: MetaWorld): Promise<number | undefined> {
  assert.deepEqual(await read(brokenInvariants), []);
  return (await read(listUsages)).find(({ project }) => project === team)?.usedBytes;
}

/** Runs one phase of garbage collection on all of its work, without a grace period. */
export async function runPhase(
  { calm, read }: Pick<MetaWorld, "calm" | "read">,
  phase: "mark" | "delete",
): Promise<void> {
  for (const stage of phase === "mark"
    ? (["freed", "linked"] as const)
    : (["condemned"] as const)) {
    for (;;) {
      const rows = await read((reader) => listWork(reader, stage, { after: null, limit: 32 }));
      if (rows.length === 0) break;
      if (phase === "mark") value(await condemnUnneeded(calm, rows, { nowMs, itemsMax: 64 }));
      else value(await deleteCondemned(calm, rows, 64));
    }
  }
}

export async function collect(meta: Pick<MetaWorld, "calm" | "read">): Promise<void> {
  await runPhase(meta, "mark");
  await runPhase(meta, "delete");
}
