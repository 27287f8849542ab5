// Decides what no automatic deletion may take. A deleting transaction needs no lock for this: a report that
// commits after its snapshot is no different from one that arrives just after the deletion.

import type { Reader } from "@sampan/kv/txn";
import type { Digest } from "@sampan/oci/model";
import type { Cause, CauseType } from "../../base/index.ts";
import type { ManifestOf } from "../manifests/manifest-records.ts";
import { subjectsOf } from "../tags/accessory-tags.ts";
import { isCatchingUp } from "./listening.store.ts";
import { reachable, runningDigestsOf, runsAnything } from "./running.store.ts";
import { runningTotals } from "./tables.store.ts";

export type Protection =
  /** `subject` is the running image, if the manifest is its accessory. */
  | { readonly type: "running"; readonly nodes: number; readonly subject: Digest | null }
  /** Any image may be running (`isCatchingUp`). */
  | { readonly type: "unknown" };

/**
 * What a deletion must leave of a running image. A deletion that repeats a user's may take an accessory,
 * because a signature that was withdrawn must not stay valid.
 */
export type Spared = "image" | "image and accessories";

const sparedByCause: Partial<Record<CauseType, Spared>> = {
  retention: "image and accessories",
  gc: "image and accessories",
  "proxy-cache": "image and accessories",
  replication: "image",
  import: "image",
  restore: "image",
};

/** Returns null for a user's deletion. */
export function sparedBy(cause: Cause | undefined): Spared | null {
  return (cause && sparedByCause[cause.type]) ?? null;
}

/** Returns the protection of each manifest, or null for one that may be deleted. */
export async function findProtections(
  reader: Reader,
  manifests: readonly ManifestOf[],
  spared: Spared = "image and accessories",
): Promise<(Protection | null)[]> {
  if (manifests.length === 0) return [];
  const [isUnknown, hasAny] = await Promise.all([isCatchingUp(reader), runsAnything(reader)]);
  const otherwise: Protection | null = isUnknown ? { type: "unknown" } : null;
  if (!hasAny) return manifests.map(() => otherwise);
  return Promise.all(
    manifests.map(async (each) => (await findRunning(reader, each, spared)) ?? otherwise),
  );
}

export async function findProtection(
  reader: Reader,
  of: ManifestOf,
  spared?: Spared,
): Promise<Protection | null> {
  return (await findProtections(reader, [of], spared))[0] ?? null;
}

async function findRunning(
  reader: Reader,
  { repository, digest: own }: ManifestOf,
  spared: Spared,
): Promise<Protection | null> {
  const subjectsOfAll = async (digests: readonly Digest[]) =>
    (await Promise.all(digests.map((digest) => subjectsOf(reader, { repository, digest })))).flat();
  for (const digest of spared === "image" ? [own] : await reachable(own, subjectsOfAll)) {
    const running = await runningDigestsOf(reader, { repository, digest });
    if (running.length === 0) continue;
    const totals = await runningTotals.withFallback({ nodes: 1 }).getMany(reader, running);
    const nodes = totals.reduce((sum, each) => sum + (each?.nodes ?? 0), 0);
    return { type: "running", nodes, subject: digest === own ? null : digest };
  }
  return null;
}

/** Names no node, because a project's members can read the logs of its jobs. */
export function explainProtection(protection: Protection): string {
  if (protection.type === "unknown") return "the nodes have not yet reported what is running";
  const { nodes, subject } = protection;
  const runs = `runs on ${nodes} ${nodes === 1 ? "node" : "nodes"}`;
  return subject === null ? `it ${runs}` : `it belongs to ${subject}, which ${runs}`;
}
