// Reads the artifacts that retention evaluates: those of the artifact list (artifact-visibility.ts),
// except for the ones that a tag attaches, or once attached, to a subject. Those stay as long as their
// subject does.

import type { Reader } from "@sampan/kv/txn";
import type { Digest, RepositoryName } from "@sampan/oci/model";
import { ignoreUnreadable, oneSnapshot, scanPages } from "../../../base/index.ts";
import { formerAccessories, formerSubjects, repushes } from "../../gc/tables.ts";
import { manifestOutlines } from "../../manifests/content-records.ts";
import { copyOrigins } from "../../manifests/lazy-copies.ts";
import { pushTimeRows } from "../../manifests/list-rows.ts";
import {
  describedManifests,
  type ManifestOf,
  manifestLinks,
} from "../../manifests/manifest-records.ts";
import { tagsTogetherMax } from "../../manifests/manifest-removal.ts";
import { listManifests } from "../../manifests/manifests.ts";
import { type PushedManifest, readPulls } from "../../pulls/pull-times.store.ts";
import { accessoryTagsOf, subjectOfTag } from "../../tags/accessory-tags.ts";
import { manifestTags } from "../../tags/tag-times.ts";
import { timedTags } from "../../tags/tags.ts";
import { readSparedUntil } from "../../trash/restored.store.ts";
import type { Candidate } from "./candidate.core.ts";

/** Each costs six reads, which the embedded store may answer without yielding to requests. */
const manifestsPage = 100;
const tagsPage = 2_000;
/** A page of manifests with more tags than this fails the repository's task. */
const pageTagsMax = 200_000;
const formerSubjectsMax = 64;
const formerAccessoriesMax = 2_000;

export interface CandidatePage {
  readonly candidates: readonly Candidate[];
  /** The manifests that this page shows to be an index, a child, a subject, a copy or its original. */
  readonly related: readonly Digest[];
  /** The digest after which the next page starts, or null if this is the last page. */
  readonly next: Digest | null;
}

export async function listCandidates(
  reader: Reader,
  repository: RepositoryName,
  after: Digest | null,
): Promise<CandidatePage> {
  const page = await listManifests(reader, repository, { after, limit: manifestsPage });
  const next = page.more ? (page.manifests.at(-1)?.digest ?? null) : null;
  if (page.manifests.length === 0) return { candidates: [], related: [], next };
  const digests = page.manifests.map(({ digest }) => digest);
  const tags = await readTags(reader, repository, digests);
  const candidates = await candidatesAmong(reader, repository, page.manifests, tags);
  const subjects = [...tags.values()].flat().flatMap(({ tag }) => subjectOfTag(tag) ?? []);
  const related = [...subjects, ...(await relatedAmong(reader, repository, digests))];
  return { candidates, related, next };
}

async function relatedAmong(
  reader: Reader,
  repository: RepositoryName,
  digests: readonly Digest[],
): Promise<Digest[]> {
  const { start } = formerAccessories.range({ repository, subject: digests[0] as Digest });
  const { end } = formerAccessories.range({ repository, subject: digests.at(-1) as Digest });
  const former = await formerAccessories.scanIds(
    reader,
    { start, end },
    { limit: formerAccessoriesMax },
  );
  const [outlines, origins] = await Promise.all([
    manifestOutlines.readable.getMany(reader, digests),
    copyOrigins.getMany(
      reader,
      digests.map((digest) => ({ repository, digest })),
    ),
  ]);
  const related = digests.flatMap((digest, index) => {
    const outline = outlines[index] ?? null;
    if (outline === null) return [digest];
    const { children, subject } = outline;
    // An accessory tag holds only a part of a longer digest, so `subjectOfTag` cannot find those.
    const isUnsure = !digest.startsWith("sha256:") || former.length === formerAccessoriesMax;
    const own = children.length > 0 || isUnsure ? [digest] : [];
    return [...own, ...children, ...(subject === null ? [] : [subject])];
  });
  for (const [index, digest] of digests.entries()) {
    const origin = origins[index] ?? null;
    if (origin !== null) related.push(digest, origin.original);
  }
  return [...related, ...former.map(({ subject }) => subject)];
}

/** Leaves out the manifests that have an unreadable record, so the rules neither rank nor delete them. */
async function candidatesAmong(
  reader: Reader,
  repository: RepositoryName,
  manifests: readonly PushedManifest[],
  tags: ReadonlyMap<Digest, readonly TagTimes[]>,
): Promise<Candidate[]> {
  const read = (some: readonly PushedManifest[]) =>
    readCandidates(reader, repository, some, tags).catch(ignoreUnreadable);
  const all = await read(manifests);
  if (all !== null) return all;
  const candidates: Candidate[] = [];
  for (const manifest of manifests) candidates.push(...((await read([manifest])) ?? []));
  return candidates;
}

async function readCandidates(
  reader: Reader,
  repository: RepositoryName,
  manifests: readonly PushedManifest[],
  tags: ReadonlyMap<Digest, readonly TagTimes[]>,
): Promise<Candidate[]> {
  const digests = manifests.map(({ digest }) => digest);
  const [outlines, listed, repushed, pulls, spared] = await Promise.all([
    manifestOutlines.readable.getMany(reader, digests),
    pushTimeRows.hasMany(
      reader,
      manifests.map(({ pushedMs, digest }) => ({ repository, pushedMs, digest })),
    ),
    repushes.getMany(
      reader,
      digests.map((digest) => ({ repository, digest })),
    ),
    readPulls(reader, repository, manifests),
    readSparedUntil(reader, repository, digests),
  ]);
  const candidates: Candidate[] = [];
  for (const [index, { digest, pushedMs }] of manifests.entries()) {
    if (!listed[index]) continue;

    const own = tags.get(digest) ?? [];
    if (outlines[index] === null || own.some((each) => each.isDamaged)) continue;
    const { counted = [], beforePush = [] } = pulls[index] ?? {};
    const times = new Set([...counted, ...own.map((each) => each.pulledMs)]);
    const [pulledMs = 0, ...earlierPullsMs] = [...times].filter(Boolean).sort((a, b) => b - a);
    const candidate = {
      digest,
      createdMs: pushedMs,
      repushedMs: repushed[index] ?? pushedMs,
      pulledMs,
      ...(earlierPullsMs.length > 0 && { earlierPullsMs }),
      ...(beforePush.length > 0 && { childPulledMs: Math.max(...beforePush) }),
      sparedUntilMs: spared[index] ?? 0,
      tags: own,
    };
    if (!(await isAttached(reader, repository, candidate))) candidates.push(candidate);
  }
  return candidates;
}

type TagTimes = Candidate["tags"][number] & {
  readonly pulledMs: number;
  readonly isDamaged?: boolean;
};

/** `digests` are consecutive manifests of the repository, in key order. */
async function readTags(reader: Reader, repository: RepositoryName, digests: readonly Digest[]) {
  const tags = new Map<Digest, TagTimes[]>();
  const { start } = manifestTags.range({ repository, digest: digests[0] as Digest });
  const { end } = manifestTags.range({ repository, digest: digests.at(-1) as Digest });
  let count = 0;
  for await (const entries of scanPages(oneSnapshot(reader), { start, end }, { limit: tagsPage })) {
    for (const { digest, tag, pushedMs, pulledMs, isDamaged } of await timedTags(
      reader,
      repository,
      entries,
    )) {
      const times = { tag, pushedMs, pulledMs: pulledMs ?? 0, ...(isDamaged && { isDamaged }) };
      tags.getOrInsert(digest, []).push(times);
    }
    count += entries.length;
    if (count >= pageTagsMax) {
      throw new Error(
        `cannot evaluate ${repository}: ${digests.length} artifacts have ${pageTagsMax} tags or more; ` +
          "delete some of their tags",
      );
    }
  }
  return tags;
}

async function isAttached(
  reader: Reader,
  repository: RepositoryName,
  { digest, tags }: Candidate,
): Promise<boolean> {
  const exists = async (subject: Digest) =>
    await manifestLinks.has(reader, { repository, digest: subject });
  for (const { tag } of tags) {
    const subject = subjectOfTag(tag);
    if (subject === null || !(await exists(subject))) continue;
    const attached = await accessoryTagsOf(reader, { repository, digest: subject });
    if (attached.some((each) => each.digest === digest)) return true;
  }
  if (tags.length > 0) return false;
  const range = formerSubjects.range({ repository, digest });
  for (const { subject } of await formerSubjects.scanIds(reader, range, {
    limit: formerSubjectsMax,
  })) {
    if (await exists(subject)) return true;
  }
  return false;
}

/** Returns true if the artifact was pushed, tagged, untagged or pulled since it was evaluated. */
export async function hasChanged(
  reader: Reader,
  { repository, digest }: ManifestOf,
  { before, pullsCount }: { readonly before: Candidate; readonly pullsCount: boolean },
): Promise<boolean> {
  const link = await describedManifests.get(reader, { repository, digest });
  if (link === null) return true;
  const manifests = [{ digest, ...link }];
  const tags = await readTags(reader, repository, [digest]);
  const [now] = await candidatesAmong(reader, repository, manifests, tags);
  if (now === undefined || now.repushedMs !== before.repushedMs) return true;
  if ((now.sparedUntilMs ?? 0) > (before.sparedUntilMs ?? 0)) return true;
  if (pullsCount && now.pulledMs > before.pulledMs) return true;
  const pulls = new Set([before.pulledMs, ...(before.earlierPullsMs ?? [])]);
  if (pullsCount && now.earlierPullsMs?.some((ms) => !pulls.has(ms))) return true;
  // The deletion of an artifact with many tags first removes some of them itself.
  if (now.tags.length < before.tags.length && before.tags.length <= tagsTogetherMax) return true;
  const pushedMs = new Map(before.tags.map((each) => [each.tag, each.pushedMs]));
  return now.tags.some((each) => pushedMs.get(each.tag) !== each.pushedMs);
}
