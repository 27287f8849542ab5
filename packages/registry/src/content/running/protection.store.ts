// Decides what no automatic deletion may take. A deleting transaction needs no lock for this: a report that
// commits after its snapshot is no different from one that arrives just after the deletion.

import type { Reader } from "@sampan/kv/txn";
import type { Digest, RepositoryName } from "@sampan/oci/model";
import type { Cause, CauseType } from "../../base/index.ts";
import type { ManifestOf } from "../manifests/manifest-records.ts";
import { subjectsOf } from "../tags/accessory-tags.ts";
import { isCatchingUp } from "./listening.store.ts";
import { formsOf, protectsAnything, reachable } from "./running.store.ts";
import { type Deleter, mayTakeStopped } from "./stopped.store.ts";
import { runningTotals, stoppedImages } from "./tables.store.ts";
import { findUnidentified, possibleStates, type Unidentified } from "./unidentified.store.ts";

export type Protection =
  /** `subject` is the running image, if the manifest is its accessory. */
  | { readonly type: "running"; readonly nodes: number; readonly subject: Digest | null }
  /** A container whose image is not identified could be running it (unidentified.store.ts). */
  | { readonly type: "possible" }
  /** It, or the image that it belongs to, has recently stopped (stopped.store.ts). */
  | { readonly type: "stopped" }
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

/** Without a cause, a deletion leaves the accessories too, and an image that has recently stopped. */
export interface AutomaticDeletion extends Deleter {
  readonly spared?: Spared | undefined;
}

/** Returns the protection of each manifest, or null for one that may be deleted. */
export async function findProtections(
  reader: Reader,
  manifests: readonly ManifestOf[],
  by: AutomaticDeletion = {},
): Promise<(Protection | null)[]> {
  if (manifests.length === 0) return [];
  const [isUnknown, hasAny] = await Promise.all([isCatchingUp(reader), protectsAnything(reader)]);
  const otherwise: Protection | null = isUnknown ? { type: "unknown" } : null;
  if (!hasAny) return manifests.map(() => otherwise);
  const byRepository = new Map<RepositoryName, Promise<Unidentified>>();
  const found = manifests.map(async (each) => {
    const unidentified = byRepository.getOrInsertComputed(each.repository, (repository) =>
      findUnidentified(reader, repository),
    );
    return (await findUse(reader, each, by, await unidentified)) ?? otherwise;
  });
  return Promise.all(found);
}

export async function findProtection(
  reader: Reader,
  of: ManifestOf,
  by?: AutomaticDeletion,
): Promise<Protection | null> {
  return (await findProtections(reader, [of], by))[0] ?? null;
}

/** Like `findProtection`, but it goes only by what the nodes have reported. */
export async function findUse(
  reader: Reader,
  { repository, digest: own }: ManifestOf,
  by: AutomaticDeletion,
  known?: Unidentified,
): Promise<Protection | null> {
  const unidentified = known ?? (await findUnidentified(reader, repository));
  const subjectsOfAll = async (digests: readonly Digest[]) =>
    (await Promise.all(digests.map((digest) => subjectsOf(reader, { repository, digest })))).flat();
  const spared = by.spared ?? sparedBy(by.cause);
  let [isPossible, hasStopped] = [false, false];
  for (const digest of spared === "image" ? [own] : await reachable(own, subjectsOfAll)) {
    const forms = await formsOf(reader, { repository, digest });
    const [totals, stopped] = await Promise.all([
      runningTotals.withFallback({ nodes: 1 }).getMany(reader, forms),
      stoppedImages.hasMany(reader, forms),
    ]);
    const nodes = totals.reduce((sum, each) => sum + (each?.nodes ?? 0), 0);
    if (nodes > 0) return { type: "running", nodes, subject: digest === own ? null : digest };
    const possible = await possibleStates(reader, { repository, digest }, unidentified);
    isPossible ||= possible.includes("running");
    hasStopped ||= stopped.includes(true) || possible.includes("stopped");
  }
  if (isPossible) return { type: "possible" };
  return hasStopped && !(await mayTakeStopped(reader, repository, by)) ? { type: "stopped" } : null;
}

/** Names no node, because a project's members can read the logs of its jobs. */
export function explainProtection(protection: Protection): string {
  if (protection.type === "stopped") return "it has stopped only recently";
  if (protection.type === "unknown") return "the nodes have not yet reported what is running";
  if (protection.type === "possible")
    return "it may be running: a node cannot identify a container's image from this repository";
  const { nodes, subject } = protection;
  const runs = `runs on ${nodes} ${nodes === 1 ? "node" : "nodes"}`;
  return subject === null ? `it ${runs}` : `it belongs to ${subject}, which ${runs}`;
}
