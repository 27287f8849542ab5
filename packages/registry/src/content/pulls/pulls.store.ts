// Pull counts of repositories, and pull times of manifests and tags.
// Each process collects its pulls and adds them here in batches (pulls.job.ts).

import { type Clock, ok, type Result, trustedTime } from "@sampan/env";
import type { Reader, Store, Transaction } from "@sampan/kv/txn";
import type { Digest, RepositoryName, Tag } from "@sampan/oci/model";
import {
  addEvents,
  type CommitFailure,
  forgetSightings,
  getGroups,
  isFuture,
  millisecondsOf,
  type OutboxEvent,
  runTransaction,
  wasAhead,
} from "../../base/index.ts";
import { type Listed, movePullRows } from "../manifests/list-rows.ts";
import { describeManifest, type ManifestOf, manifestLinks } from "../manifests/manifest-records.ts";
import { readListed } from "../manifests/push-times.ts";
import { decodeRepository, repositoryRecords } from "../repositories/repositories.ts";
import { putTagPulls, type TagPull } from "../tags/tag-times.ts";
import { decodeNumber, pullCounts, pullTimes } from "./tables.store.ts";

export interface RepositoryPulls {
  readonly repository: RepositoryName;
  readonly count: number;
  /** Manifest → wall clock of its last pull, milliseconds since the epoch. */
  readonly pulledMs: ReadonlyMap<Digest, number>;
  readonly tags?: ReadonlyMap<Tag, TagPull>;
}

/** The most repositories, manifests and tags in one `addPulls`. A manifest takes three keys. */
export const pullsTogetherMax = 1_500;

/**
 * Adds the pulls, skipping deleted repositories and manifests. A pull time can be written twice. After
 * an undetermined commit the counts may be lost, but are never added twice.
 *
 * A pull time goes back only if `clock` is known to have written it wrongly. Any other time in the future
 * may be right, so a pull only raises it, which makes its age count again.
 */
export function addPulls(
  store: Pick<Store, "transact">,
  pulls: readonly RepositoryPulls[],
  clock?: Clock,
): Promise<Result<null, CommitFailure>> {
  const counted = pulls.map(({ repository }) => pullCounts.key(repository));
  const isAhead = (ms: number) => clock !== undefined && isFuture(clock, ms);
  const isSettled = clock !== undefined && trustedTime(clock).history().leaps.length === 0;
  const isWrong = (ms: number) => isSettled && isAhead(ms) && wasAhead(clock, ms);
  return runTransaction<null, never>(store, async (transaction, attempt) => {
    if (attempt.isRetry) {
      await transaction.lock(counted.toSorted(Buffer.compare), { hot: true });
    }
    const records = await getGroups(transaction, {
      repositories: pulls.map(({ repository }) => repositoryRecords.key(repository)),
      counts: counted,
      manifests: pulls.flatMap(({ repository, pulledMs }) =>
        [...pulledMs.keys()].map((digest) => manifestLinks.key({ repository, digest })),
      ),
      times: pulls.flatMap(({ repository, pulledMs }) =>
        [...pulledMs.keys()].map((digest) => pullTimes.key({ repository, digest })),
      ),
    });
    const links = records.manifests.values();
    const times = records.times.values();
    const later: (Listed & { readonly pulledMs: number })[] = [];
    for (const [index, { repository, count, pulledMs }] of pulls.entries()) {
      const record = records.repositories[index] ?? null;
      const isLive = record !== null && decodeRepository(record).state.type === "live";
      const before = decodeNumber(records.counts[index] ?? null);
      const isAdded = isLive && count > 0 && !attempt.mayBeDone;
      if (isAdded) pullCounts.put(transaction, repository, before + count);
      for (const [digest, atMs] of pulledMs) {
        const [link = null, pull = null] = [links.next().value, times.next().value];
        const storedMs = decodeNumber(pull);
        if (link === null || (atMs <= storedMs && !isAhead(storedMs))) continue;
        const nextMs =
          atMs > storedMs || isWrong(storedMs)
            ? atMs
            : Math.max(storedMs + 1, millisecondsOf(transaction.startTs));
        later.push({ repository, digest, link: describeManifest(link), pull, pulledMs: nextMs });
      }
    }
    const ahead = later.map(({ pulledMs }) => pulledMs).filter(isAhead);
    if (ahead.length > 0) await forgetSightings(transaction, ahead);
    await Promise.all([putPullTimes(transaction, later), putTagPulls(transaction, pulls, isWrong)]);
    return ok(null);
  });
}

/** Sets the pull time of a manifest that is restored or imported. */
export async function putPullTime(
  transaction: Transaction,
  of: ManifestOf,
  pulledMs: number,
): Promise<void> {
  const [listed] = await readListed(transaction, [of]);
  if (listed) await putPullTimes(transaction, [{ ...listed, pulledMs }]);
}

async function putPullTimes(
  transaction: Transaction,
  pulls: readonly (Listed & { readonly pulledMs: number })[],
): Promise<void> {
  for (const { repository, digest, pulledMs } of pulls) {
    pullTimes.put(transaction, { repository, digest }, pulledMs);
  }
  await movePullRows(transaction, pulls);
}

export type PullEvent = OutboxEvent & { readonly type: "artifact.pulled" };

/**
 * Appends the pulls to the event log. Skips deleted manifests, because a new project may have taken
 * the name. After an undetermined commit the batch may be logged twice, but is never lost.
 */
export function logPulls(
  store: Store,
  pulls: readonly PullEvent[],
): Promise<Result<null, CommitFailure>> {
  return runTransaction<null, never>(store, async (transaction) => {
    const linked = await manifestLinks.existing(transaction, pulls, (pull) => pull);
    await transaction.lock(linked.map(manifestLinks.key));
    addEvents(transaction, linked);
    return ok(null);
  });
}

/** In the order of `repositories`. */
export async function readPullCounts(
  reader: Reader,
  repositories: readonly RepositoryName[],
): Promise<number[]> {
  return (await pullCounts.getMany(reader, repositories)).map((count) => count ?? 0);
}

/** In the order of `digests`; null for a manifest that was never pulled. */
export function readPullTimes(
  reader: Reader,
  repository: RepositoryName,
  digests: readonly Digest[],
): Promise<(number | null)[]> {
  return pullTimes.readable.getMany(
    reader,
    digests.map((digest) => ({ repository, digest })),
  );
}
