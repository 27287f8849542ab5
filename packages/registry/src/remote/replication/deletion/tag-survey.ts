// Finds the tags that need a manifest, in a registry whose deletion by digest would remove those tags or
// break their indexes. The deletions of one run share a survey, so each tag costs one HEAD for all of them.

import { type Clock, ok } from "@sampan/env";
import { forEachConcurrently, Semaphore } from "@sampan/env/async";
import { type Digest, mediaTypes, requiredManifests, type Tag } from "@sampan/oci/model";
import { isImageDenied, type RemoteRepository } from "@sampan/oci/remote";
import type { ListedArtifact } from "../../registries/artifact-list.ts";
import { referenceOf } from "../transfer/item.core.ts";
import { type Answer, lookUp, readManifest } from "../transfer/lookups.ts";

/** Each deletion lists the tags again, but a tag that moves is noticed only after this time. */
const usedMs = 10_000;
const requestsAtOnce = 8;
/** An index that references more manifests is taken to need every manifest. */
const manifestsMax = 5_000;
const imageTypes: readonly string[] = [mediaTypes.ociManifest, mediaTypes.dockerManifest];

export interface Surveyed {
  readonly target: RemoteRepository;
  /** Set for a Harbor, whose vulnerability and signature checks answer a HEAD with 412. */
  readonly listArtifacts: (() => Answer<ListedArtifact[]>) | null;
}

export class TagSurvey {
  readonly #clock: Clock;
  readonly #lock = new Semaphore(1);
  /** The manifests that each tag needs. */
  #needs = new Map<Tag, ReadonlySet<Digest>>();
  #untilMs = Number.NEGATIVE_INFINITY;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Returns a tag other than `ignored` that points to the digest or to an index above it, or null. */
  findTagOf(
    { target, listArtifacts }: Surveyed,
    { digest, ignored }: { readonly digest: Digest; readonly ignored: Tag | null },
    signal: AbortSignal,
  ): Answer<Tag | null> {
    const survey = async (): Answer<Tag | null> => {
      const tags = await target.listTags({ signal });
      if (!tags.ok) return tags.error.code === "not-found" ? ok(null) : tags;
      const isOld = this.#clock.monotonic() >= this.#untilMs;
      if (isOld) this.#needs = new Map();
      const failures: Awaited<Answer<never>>[] = [];
      const unknown = tags.value.filter((tag) => !this.#needs.has(tag));
      let listed: Answer<ReadonlyMap<string, Digest | null>> | undefined;
      await forEachConcurrently(unknown, requestsAtOnce, async (tag) => {
        if (failures.length > 0) return;
        let needs = await readNeeds(target, tag, signal);
        if (!needs.ok && isImageDenied(needs.error) && listArtifacts !== null) {
          // The children of a blocked index stay unknown, but Harbor refuses to delete them.
          listed ??= listArtifacts().then((all) =>
            all.ok ? ok(new Map(all.value.map((each) => [each.reference, each.digest]))) : all,
          );
          const digests = await listed;
          const root = digests.ok ? digests.value.get(tag) : null;
          if (root) needs = ok(new Set([root]));
        }
        if (needs.ok) this.#needs.set(tag, needs.value);
        else failures.push(needs);
      });
      if (isOld) this.#untilMs = this.#clock.monotonic() + usedMs;
      const holder = tags.value.find((tag) => {
        const needs = tag === ignored ? undefined : this.#needs.get(tag);
        return needs !== undefined && (needs.has(digest) || needs.size > manifestsMax);
      });
      return failures[0] ?? ok(holder ?? null);
    };
    return this.#lock.run(1, survey, { signal });
  }
}

async function readNeeds(
  target: RemoteRepository,
  tag: Tag,
  signal: AbortSignal,
): Answer<ReadonlySet<Digest>> {
  const head = await target.headManifest(referenceOf(tag), signal);
  if (!head.ok) return head.error.code === "not-found" ? ok(new Set()) : head;
  const root = head.value.digest === null ? await lookUp(target, tag, signal) : ok(head.value);
  if (!root.ok) return root;
  const digest = root.value?.digest ?? null;
  if (digest === null) return ok(new Set());
  const needs = new Set([digest]);
  const unread = imageTypes.includes(head.value.mediaType) ? [] : [digest];
  for (let next = unread.pop(); next && needs.size <= manifestsMax; next = unread.pop()) {
    const manifest = await readManifest(target, next, signal);
    if (!manifest.ok) return manifest;
    for (const child of manifest.value === null ? [] : requiredManifests(manifest.value)) {
      if (!needs.has(child.digest) && !imageTypes.includes(child.mediaType))
        unread.push(child.digest);
      needs.add(child.digest);
    }
  }
  return ok(needs);
}
