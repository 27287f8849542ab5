// The writes that bring back one manifest of an entry. Each checks the current state in its transaction,
// so it can be repeated.

import type { Reader, Transaction } from "@sampan/kv/txn";
import type { Digest, Manifest, RepositoryName } from "@sampan/oci/model";
import { getGroups, live, restoreItemsMax } from "../../../base/index.ts";
import {
  addWork,
  artifactLabelsMax,
  blobLinks,
  blobRecords,
  type CopyOrigin,
  findLabels,
  findOrigin,
  isAttachedCopy,
  labelIdsOf,
  type ManifestOf,
  manifestLinks,
  manifestOutlines,
  mayAttach,
  outlineOf,
  presenceAfterRestore,
  pushTagsMax,
  putLink,
  putManifestIn,
  putPullTime,
  putTagPulls,
  readContents,
  recordFormerAccessory,
  rescueBlob,
  sbomRecords,
  subjectOfTag,
  type TrashMember,
  tagRecords,
  writeArtifactLabel,
} from "../../../content/index.ts";
import { isLeftToDockerHub } from "../../../remote/index.ts";
import {
  type Restoration,
  type Restored,
  RestoreError,
  type Restorer,
  type TagRestore,
} from "./restoration.store.ts";

export interface Write {
  /** An estimate of the keys that it writes and locks. */
  readonly keys: number;
  run(transaction: Transaction, result: Restored): Promise<void>;
}

/** Writes share a transaction up to this many keys. A larger write gets its own. */
export const sharedKeysMax = 3_000;

/** A manifest with more blobs has them linked beforehand, like the uploads of a push. */
const linksTogetherMax = 400;

export interface MemberRestore {
  readonly member: TrashMember;
  readonly tags: AsyncIterable<TagRestore> | Iterable<TagRestore>;
  /** If true, only the tags are restored, and the repository must have the manifest. */
  readonly isLive: boolean;
  /** When the member's entry was deleted. */
  readonly deletedMs?: number | undefined;
}

export async function* memberWrites(
  reader: Reader,
  job: Restorer & Restoration,
  { member, tags, isLive, deletedMs }: MemberRestore,
): AsyncGenerator<Write> {
  const { env, repository, actor, cause } = job;
  const { digest, bytes, pushedMs, blobs } = member;
  const of = { repository, digest };
  const manifest = await job.artifactContent.manifest(reader, member, (parsed) => parsed);
  const [content = null] = await readContents(reader, [digest]);
  if (manifest === null || content === null) throw new RestoreError({ code: "content-unknown" });
  // The index may have been sparse. The restore itself checks that all members are present.
  const push = { ...of, manifest, content, bytes, actor, cause, sparse: true };
  const isLarge = blobs.length > linksTogetherMax;
  if (isLarge && !isLive) yield* linkWrites(job, blobs);

  const pushWrite = (page: readonly TagRestore[], mustExist: boolean): Write => ({
    keys:
      30 +
      12 * page.length +
      (mustExist ? 0 : 6 * (blobs.length + outlineOf(manifest).children.length)),
    async run(transaction, result) {
      const isMissing = !(await manifestLinks.has(transaction, { repository, digest }));
      if (isMissing && mustExist) throw new RestoreError({ code: "deleted" });
      const { origin } = member;
      const isTied = origin !== undefined && (await mayTie(transaction, of, origin, manifest));
      // The original may have another copy by now.
      if (isAttachedCopy(member) && digest !== job.digest && !isTied) return;
      if (isMissing && (await isLeftToDockerHub(transaction, repository)))
        throw new RestoreError({ code: "name-released" });
      if (!isMissing) await transaction.lock([manifestLinks.key({ repository, digest })]);
      else if (!isLarge) await relink(transaction, { repository, blobs }, null);
      const moved = await tagsToMove(transaction, job, { digest, page }, result);
      const nowMs = env.clock.now();
      const absence = { deletedMs: deletedMs ?? nowMs, restoredMs: nowMs };
      const put = async (some: readonly TagRestore[], convertedFrom?: Digest) => {
        const pushed = await putManifestIn(transaction, {
          ...push,
          tags: some.map(({ tag }) => tag),
          nowMs,
          origin: {
            type: "restore",
            pushedMs,
            tagPushedMs: some.map((tag) => tag.pushedMs ?? nowMs),
            wasScanned: member.wasScanned === true,
            presence: presenceAfterRestore(member, absence),
            overdraftBytes: job.overdraftBytes,
            convertedFrom,
          },
        });
        if (!pushed.ok) throw new RestoreError(pushed.error);
      };
      const isGenerated = isTied && !origin.isPushed;
      if (moved.length > 0 || (isMissing && !isGenerated)) await put(moved);
      if (isTied && (isMissing || !(await findOrigin(transaction, of)))) {
        await put([], origin.original);
      }
      const pulls = moved.flatMap(({ tag, pulledMs }) =>
        pulledMs ? [[tag, { digest, pulledMs }] as const] : [],
      );
      await putTagPulls(transaction, [{ repository, tags: new Map(pulls) }]);
      if (!isMissing) return;
      if (digest === job.digest) result.isRevived = true;
      if (member.pulledMs) await putPullTime(transaction, of, member.pulledMs);
      if (member.sbom) sbomRecords.put(transaction, of, member.sbom);
      if (member.formerSubject) recordFormerAccessory(transaction, of, member.formerSubject);
    },
  });

  let page: TagRestore[] = [];
  let mustExist = isLive;
  for await (const tag of tags) {
    if (page.push(tag) < pushTagsMax) continue;
    yield pushWrite(page, mustExist);
    page = [];
    mustExist = true;
  }
  yield pushWrite(page, mustExist);
  if (!isLive && member.labelIds.length > 0) yield labelWrite(job, member);
}

/** Returns true if the copy can be attached to its original again. A copied index must be whole. */
async function mayTie(
  reader: Reader,
  { repository, digest }: ManifestOf,
  { original }: CopyOrigin,
  manifest: Manifest,
): Promise<boolean> {
  const { children } = outlineOf(manifest);
  const [isFree, outline, isLinked] = await Promise.all([
    mayAttach(reader, { repository, digest, convertedFrom: original }),
    manifestOutlines.readable.get(reader, original),
    manifestLinks.hasMany(
      reader,
      children.map((each) => ({ repository, digest: each })),
    ),
  ]);
  if (!isFree) return false;
  // A sparse original lacks some of the children that it shares with its copy.
  const shared = outline?.children ?? [];
  return children.every((child, index) => isLinked[index] || shared.includes(child));
}

/** Adds the page's tags and conflicts to the result, and returns the tags that have to be written. */
async function tagsToMove(
  transaction: Transaction,
  job: Restoration,
  { digest, page }: { readonly digest: Digest; readonly page: readonly TagRestore[] },
  result: Restored,
): Promise<TagRestore[]> {
  if (page.length === 0) return [];
  const { repository, overwrite } = job;
  const ids = page.map(({ tag }) => ({ repository, tag }));
  const records = await tagRecords.getMany(transaction, ids);
  // An unfinished deletion of the artifact may be removing the tags of its signatures.
  await transaction.lock(ids.filter((_, index) => records[index] !== null).map(tagRecords.key));
  return page.filter(({ tag, expected }, index) => {
    const current = records[index]?.digest ?? null;
    if (digest !== job.digest) {
      // The tag of a newer signature always stays.
      const subject = (current ?? digest) === digest ? null : subjectOfTag(tag);
      if (subject !== null) recordFormerAccessory(transaction, { repository, digest }, subject);
      return current === null;
    }
    const mayMove =
      current === digest || current === expected || overwrite === true || overwrite === tag;
    if (!mayMove && expected !== undefined) throw new RestoreError({ code: "tag-changed", tag });
    if (!mayMove && current !== null) {
      if (result.conflictCount++ < restoreItemsMax) result.conflicts.push({ tag, digest: current });
      return false;
    }
    if (result.tagCount++ < restoreItemsMax) result.tags.push(tag);
    return current !== digest;
  });
}

/** Garbage collection removes these links again if no manifest follows. */
function* linkWrites(
  { env, repository }: Restorer & Restoration,
  all: readonly Digest[],
): Generator<Write> {
  for (let start = 0; start < all.length; start += linksTogetherMax) {
    const blobs = all.slice(start, start + linksTogetherMax);
    const items = blobs.map((digest) => ({ kind: "link", repository, digest }) as const);
    yield {
      keys: sharedKeysMax,
      async run(transaction) {
        const atMs = env.clock.now();
        await relink(transaction, { repository, blobs }, atMs);
        addWork(transaction, "linked", { atMs, items });
      },
    };
  }
}

/** Without `linkedMs` the links get no grace period, so the transaction must also reference them. */
async function relink(
  transaction: Transaction,
  { repository, blobs }: { readonly repository: RepositoryName; readonly blobs: readonly Digest[] },
  linkedMs: number | null,
): Promise<void> {
  if (blobs.length === 0) return;
  const { links, records } = await getGroups(transaction, {
    links: blobs.map((digest) => blobLinks.key({ repository, digest })),
    records: blobs.map(blobRecords.key),
  });
  for (const [index, digest] of blobs.entries()) {
    const [value, record] = [links[index], records[index]];
    if (!record) throw new RestoreError({ code: "manifest-blob-unknown", digests: [digest] });
    rescueBlob(transaction, digest, blobRecords.decode(record));
    const link = value ? blobLinks.decode(value) : null;
    if (link?.state.type === "live" && linkedMs === null) continue;
    putLink(
      transaction,
      { repository, digest },
      { state: live, linkedMs: linkedMs ?? link?.linkedMs ?? 0 },
    );
  }
}

/** Skips the labels that have been deleted since. */
function labelWrite(
  { env, repository, actor }: Restorer & Restoration,
  { digest, labelIds }: TrashMember,
): Write {
  return {
    keys: 4 * labelIds.length,
    async run(transaction) {
      if (!(await manifestLinks.has(transaction, { repository, digest })))
        throw new RestoreError({ code: "deleted" });
      const present = await labelIdsOf(transaction, { repository, digest });
      const missing = labelIds
        .filter((id) => !present.includes(id))
        .slice(0, artifactLabelsMax - present.length);
      for (const label of await findLabels(transaction, missing)) {
        if (label === null) continue;
        const added = { repository, digest, labelId: label.id, actor, nowMs: env.clock.now() };
        await writeArtifactLabel(transaction, added, { operation: "create", name: label.name });
      }
    },
  };
}
