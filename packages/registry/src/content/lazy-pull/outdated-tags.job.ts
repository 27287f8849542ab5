// Deletes a pushed tag `TAG-esgz` that belongs to an earlier image of `TAG`. It would hide the copy of the
// current image, and go on serving the old one. Its image stays, as it does when a push moves a tag.
// Only a tag from before `lazy_pull` was turned on is a leftover. A later one comes from a pipeline that
// still converts, and may sign, its own images.

import { type Env, IoError } from "@sampan/env";
import type { Reader, Store } from "@sampan/kv/txn";
import type { Tag } from "@sampan/oci/model";
import {
  FinalJobError,
  findProjectById,
  isReadOnly,
  type JobKind,
  JobPostponed,
  withSnapshot,
} from "../../base/index.ts";
import type { ManifestOf } from "../manifests/manifest-records.ts";
import { deleteTagUnless } from "../manifests/manifest-removal.ts";
import { recentStates } from "../tag-history/past-states.store.ts";
import { lazyNamesOf } from "../tags/lazy-tags.ts";
import { tagCleanupJobName } from "./lazy-pull.core.ts";
import { isOutdated } from "./outdated-tags.core.ts";
import { readOnlyWaitMs } from "./run.ts";

type Original = Pick<ManifestOf, "repository" | "digest"> & { readonly projectId: number };

/** A pushed tag that is older than this many states of `TAG` counts as made for the oldest of them. */
const statesMax = 64;

/** Returns the outdated names of the original that were pushed no later than `untilMs`. */
export async function findOutdatedTags(
  reader: Reader,
  original: Original,
  untilMs: number = Number.POSITIVE_INFINITY,
): Promise<Tag[]> {
  const stored = (await lazyNamesOf(reader, original)).filter(({ isStored }) => isStored);
  const outdated = stored.map(async ({ name, base }) => {
    const states = await Promise.all([
      recentStates(reader, { ...original, tag: name }, 2),
      recentStates(reader, { ...original, tag: base }, statesMax),
    ]);
    const [[own]] = states;
    return own && own.pushedMs <= untilMs && isOutdated(...states) ? [name] : [];
  });
  return (await Promise.all(outdated)).flat();
}

/** Returns the outdated tags that may be deleted. */
export async function findLeftoverTags(reader: Reader, original: Original): Promise<Tag[]> {
  const project = await findProjectById(reader, original.projectId);
  if (project?.lazyPullSinceMs === undefined) return [];
  return findOutdatedTags(reader, original, project.lazyPullSinceMs);
}

export function createTagCleanupJob(env: Env, store: Store): JobKind {
  return {
    name: tagCleanupJobName,
    effects: ["deletes-by-rule"],
    runsMax: 1,
    triesMax: 8,
    kept: 200,
    async run({ log }, parameters) {
      if (await isReadOnly(store)) throw new JobPostponed(readOnlyWaitMs, parameters);
      const { actor, ...original } = parameters as Original & { readonly actor: string };
      const { repository } = original;
      const find = (reader: Reader) => findLeftoverTags(reader, original);
      const immutable: Tag[] = [];
      for (const tag of await withSnapshot(store, find)) {
        log.info(`deleting the tag ${repository}:${tag}, which was pushed for an earlier image`);
        const deleted = await deleteTagUnless(
          store,
          { repository, tag, actor, nowMs: env.clock.now() },
          async (transaction) => !(await find(transaction)).includes(tag),
        );
        if (deleted.ok || deleted.error.code === "tag-unknown") continue;
        if (deleted.error.code === "tag-immutable") immutable.push(tag);
        else throw new IoError("unavailable", `cannot delete ${tag}: ${deleted.error.code}`);
      }
      if (immutable.length === 0) return;
      throw new FinalJobError(
        `cannot delete outdated tags of ${repository}, because they are immutable: ${immutable.join(", ")}`,
      );
    },
  };
}
