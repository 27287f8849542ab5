// Decides which manifests of a copy may be pushed at the same time. Pure.

import { type Digest, requiredManifests } from "../../model/index.ts";
import { referrersTag } from "../distribution/referrers.ts";
import type { PlannedManifest } from "./copy-plan.ts";

/**
 * Splits writes that are in the plan's order into stages, each of which begins when the previous one has
 * ended. A manifest stays after its children and its accessories, and after another write of itself.
 */
export function stagesOf<Write extends { readonly planned: PlannedManifest }>(
  writes: readonly Write[],
): Write[][] {
  const stages: Write[][] = [];
  const written = new Map<Digest, number>();
  /** The last stage with an accessory of each subject, by the subject's referrers tag. */
  const attached = new Map<string, number>();
  for (const write of writes) {
    const { digest, manifest, tag } = write.planned;
    let after = attached.get(referrersTag(digest)) ?? -1;
    for (const needed of [{ digest }, ...requiredManifests(manifest)])
      after = Math.max(after, written.get(needed.digest) ?? -1);
    const stage = after + 1;
    stages[stage] ??= [];
    stages[stage].push(write);
    written.set(digest, stage);
    // cosign's tags are the referrers tag with a suffix.
    const subjects = [
      manifest.subject && referrersTag(manifest.subject.digest),
      tag?.split(".")[0],
    ];
    for (const subject of subjects) {
      if (subject) attached.set(subject, Math.max(stage, attached.get(subject) ?? 0));
    }
  }
  return stages;
}
