// Reads the artifacts that retention evaluates: those of the artifact list (content/listed.ts), except for
// the ones that a tag attaches, or once attached, to a subject. Those stay as long as their subject does.

import type { Reader } from "@sampan/kv/txn";
import type { Digest, RepositoryName } from "@sampan/oci/model";
import { accessoryTagsOf, subjectOfTag } from "../../content/accessory-tags.ts";
import { formerSubjectsRange, repushKey } from "../../content/gc-keys.ts";
import { decodeManifest, type ManifestOf } from "../../content/manifest-records.ts";
import { tagsTogetherMax } from "../../content/manifest-removal.ts";
import { listManifests } from "../../content/manifests.ts";
import { decodeRepush } from "../../content/repushes.ts";
import { timedTags } from "../../content/tags.ts";
import {
  keyAfter,
  manifestKey,
  manifestTagsRange,
  pushTimeKey,
  readFeatureKey,
} from "../../meta/keys.ts";
import { readPullTimes } from "../pulls/pulls.store.ts";
import type { Candidate } from "./evaluation.core.ts";

const manifestsPage = 250;
const tagsPage = 2_000;
/** A page of manifests with more tags than this fails the repository's task. */
const pageTagsMax = 200_000;
const formerSubjectsMax = 64;

export interface CandidatePage {
  readonly candidates: readonly Candidate[];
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
  return { candidates: await candidatesAmong(reader, repository, page.manifests), next };
}

/** `manifests` are consecutive manifests of the repository, in key order. */
async function candidatesAmong(
  reader: Reader,
  repository: RepositoryName,
  manifests: readonly { readonly digest: Digest; readonly pushedMs: number }[],
): Promise<Candidate[]> {
  if (manifests.length === 0) return [];
  const digests = manifests.map(({ digest }) => digest);
  const [listed, repushes, pulls, tags] = await Promise.all([
    reader.getMany(manifests.map((each) => pushTimeKey(repository, each.pushedMs, each.digest))),
    reader.getMany(digests.map((digest) => repushKey(repository, digest))),
    readPullTimes(reader, repository, digests),
    readTags(reader, repository, digests),
  ]);
  const candidates: Candidate[] = [];
  for (const [index, { digest, pushedMs }] of manifests.entries()) {
    if (listed[index] === null) continue;
    const repush = repushes[index] ?? null;
    const own = tags.get(digest) ?? [];
    const candidate = {
      digest,
      createdMs: pushedMs,
      repushedMs: repush === null ? pushedMs : decodeRepush(repush),
      pulledMs: own.reduce((latest, each) => Math.max(latest, each.pulledMs), pulls[index] ?? 0),
      tags: own,
    };
    if (!(await isAttached(reader, repository, candidate))) candidates.push(candidate);
  }
  return candidates;
}

type TagTimes = Candidate["tags"][number] & { readonly pulledMs: number };

async function readTags(reader: Reader, repository: RepositoryName, digests: readonly Digest[]) {
  const tags = new Map<Digest, TagTimes[]>();
  let { start } = manifestTagsRange(repository, digests[0] as Digest);
  const { end } = manifestTagsRange(repository, digests.at(-1) as Digest);
  for (let count = 0; count < pageTagsMax; count += tagsPage) {
    const entries = await reader.scan({ start, end }, { limit: tagsPage });
    for (const { digest, tag, pushedMs, pulledMs } of await timedTags(
      reader,
      repository,
      entries,
    )) {
      const times = { tag, pushedMs, pulledMs: pulledMs ?? 0 };
      const own = tags.get(digest);
      if (own === undefined) tags.set(digest, [times]);
      else own.push(times);
    }
    const last = entries[tagsPage - 1];
    if (last === undefined) return tags;
    start = keyAfter(last.key);
  }
  throw new Error(
    `cannot evaluate ${repository}: ${digests.length} artifacts have ${pageTagsMax} tags or more; ` +
      "delete some of their tags",
  );
}

async function isAttached(
  reader: Reader,
  repository: RepositoryName,
  { digest, tags }: Candidate,
): Promise<boolean> {
  const exists = async (subject: Digest) =>
    (await reader.get(manifestKey(repository, subject))) !== null;
  for (const { tag } of tags) {
    const subject = subjectOfTag(tag);
    if (subject === null || !(await exists(subject))) continue;
    const attached = await accessoryTagsOf(reader, { repository, digest: subject });
    if (attached.some((each) => each.digest === digest)) return true;
  }
  if (tags.length > 0) return false;
  const options = { limit: formerSubjectsMax, keysOnly: true };
  for (const { key } of await reader.scan(formerSubjectsRange(repository, digest), options)) {
    const segments = readFeatureKey(key);
    segments.text();
    segments.digest();
    if (await exists(segments.digest())) return true;
  }
  return false;
}

/** Returns true if the artifact was pushed, tagged, untagged or pulled since it was evaluated. */
export async function hasChanged(
  reader: Reader,
  { repository, digest }: ManifestOf,
  { before, pullsCount }: { readonly before: Candidate; readonly pullsCount: boolean },
): Promise<boolean> {
  const link = await reader.get(manifestKey(repository, digest));
  if (link === null) return true;
  const [now] = await candidatesAmong(reader, repository, [{ digest, ...decodeManifest(link) }]);
  if (now === undefined || now.repushedMs !== before.repushedMs) return true;
  if (pullsCount && now.pulledMs > before.pulledMs) return true;
  // The deletion of an artifact with many tags first removes some of them itself.
  if (now.tags.length < before.tags.length && before.tags.length <= tagsTogetherMax) return true;
  const pushedMs = new Map(before.tags.map((each) => [each.tag, each.pushedMs]));
  return now.tags.some((each) => pushedMs.get(each.tag) !== each.pushedMs);
}
