// Lists the writes of a restore in order: the children and accessories, the artifact with its tags, the
// eStargz copies, and last the removal of the entry. A tag therefore never points at an image without its
// signatures, and a copy finds its original.

import { type Key, type Reader, readKeysMax, type Transaction } from "@sampan/kv/txn";
import {
  entryTagsOf,
  findEntry,
  findListedManifest,
  findNewestEntry,
  isAttachedCopy,
  manifestLinks,
  manifestTags,
  pathOf,
  type RestoredRecord,
  restoredArtifacts,
  type TrashEntry,
  type TrashMember,
  tagRecords,
  undoneDeletions,
  unlistEntry,
} from "../../../content/index.ts";
import { contentsOf, restoredMembers } from "./contents.store.ts";
import { memberWrites, type Write } from "./member-writes.store.ts";
import { restoreRepositoryValues } from "./repository-values.store.ts";
import {
  type Restoration,
  type Restored,
  RestoreError,
  type Restorer,
  type Source,
  type TagRestore,
} from "./restoration.store.ts";
import { isWithdrawnSince, undoesWithdrawal } from "./withdrawals.store.ts";

/** Returns null if there is nothing to restore from. */
export async function findSource(reader: Reader, what: Restoration): Promise<Source | null> {
  const { repository, digest, entryId: id } = what;
  const projectId = what.project.id;
  const listed = await findListedManifest(reader, repository, { type: "digest", digest });
  const live: TrashMember | null = listed && {
    ...listed,
    role: "root",
    blobs: [],
    labelIds: [],
    pulledMs: null,
  };
  const filter = { projectId, path: pathOf(repository), digest };
  const asked = id === undefined ? undefined : await findEntry(reader, { projectId, id });
  if (asked === null) return null;
  if (live !== null) {
    const entry = asked ?? (await findNewestEntry(reader, { ...filter, tag: what.tags?.[0]?.tag }));
    const revivedMs = (await restoredArtifacts.get(reader, what))?.absence?.fromMs ?? 0;
    if (entry === null || entry.kind === "tag" || entry.deletedMs === revivedMs)
      return { entry, from: null, live };
    // An artifact that was pushed again lacks the signatures and labels in its entry.
    return asked ? { entry, from: entry, live: null } : { entry: null, from: null, live };
  }
  if (asked?.kind === "artifact") return { entry: asked, from: asked, live };
  const from =
    (await findNewestEntry(reader, filter)) ??
    (await findNewestEntry(reader, { ...filter, orChild: true }));
  return from && { entry: asked ?? from, from, live };
}

type Job = Restorer & Restoration;

export async function* entryWrites(
  reader: Reader,
  job: Job,
  source: Source,
): AsyncGenerator<Write> {
  const { entry, from, live } = source;
  if (!job.mayDelete && (await undoesWithdrawal(reader, job, source)))
    throw new RestoreError({ code: "withdrawn" });
  if (job.tags !== undefined || job.overwrite) await checkBytes(reader, job, source);
  const deletedMs = from?.deletedMs;
  const tags = job.tags ?? (entry === null ? [] : entryTagsOf(reader, entry, job.digest));
  const others: Key[] = [];
  const copies: TrashMember[] = [];
  let artifact = live;
  for await (const member of from === null ? [] : restoredMembers(reader, job, from)) {
    if (member.digest === job.digest) {
      artifact = member;
      continue;
    }
    if (isAttachedCopy(member)) {
      copies.push(member);
      continue;
    }
    // A child's own tags were not deleted with its index.
    const isAccessory = from !== null && member.role === "accessory";
    const own: TagRestore[] = [];
    for await (const each of isAccessory ? entryTagsOf(reader, from, member.digest) : []) {
      own.push(each);
    }
    const names = own.map(({ tag }) => tag);
    const keys = [
      manifestLinks.key({ repository: job.repository, digest: member.digest }),
      ...names.map((tag) => tagRecords.key({ repository: job.repository, tag })),
    ];
    if (isAccessory && !job.mayDelete && (await isWithdrawnSince(reader, from, member, names))) {
      if ((await reader.getMany(keys)).includes(null)) yield withdrawnWrite;
      continue;
    }
    yield* memberWrites(reader, job, { member, tags: own, isLive: false, deletedMs });
    for (const key of keys) others.push(key);
  }
  if (artifact === null) throw new RestoreError({ code: "content-unknown" });
  for await (const write of memberWrites(reader, job, {
    member: artifact,
    tags,
    isLive: live !== null,
    deletedMs,
  })) {
    yield afterCheck(write, others);
  }
  for (const member of copies) {
    yield* memberWrites(reader, job, { member, tags: [], isLive: false, deletedMs });
  }
  const run: Write["run"] = (transaction, result) => finish(transaction, job, source, result);
  yield afterCheck({ keys: 20, run }, [manifestLinks.key(job)]);
}

const withdrawnWrite: Write = {
  keys: 0,
  async run(_, result) {
    result.lacksWithdrawn = true;
  },
};

/** An artifact that cannot be pulled must not take the tag or the place of another. */
async function checkBytes(reader: Reader, job: Job, source: Source): Promise<void> {
  for await (const { blobs } of contentsOf(reader, job, source)) {
    const digests = await job.artifactContent.missingBlobs(reader, blobs);
    if (digests.length > 0) throw new RestoreError({ code: "manifest-blob-unknown", digests });
  }
}

/** The manifests and tags may have been restored by an earlier transaction, and deleted since. */
function afterCheck({ keys, run }: Write, records: readonly Key[]): Write {
  return {
    keys,
    async run(transaction, result) {
      for (let start = 0; start < records.length; start += readKeysMax) {
        const values = await transaction.getMany(records.slice(start, start + readKeysMax));
        if (values.includes(null)) throw new RestoreError({ code: "deleted" });
      }
      await run(transaction, result);
    },
  };
}

async function finish(
  transaction: Transaction,
  job: Job,
  { entry, from }: Source,
  result: Restored,
): Promise<void> {
  const restoredMs = job.env.clock.now();
  const absence =
    result.isRevived && from !== null
      ? { fromMs: from.deletedMs, untilMs: restoredMs }
      : (await restoredArtifacts.get(transaction, job))?.absence;
  const record: RestoredRecord = { restoredMs, absence, changeTs: String(transaction.startTs) };
  await transaction.lock([manifestLinks.key(job)]);
  restoredArtifacts.put(transaction, job, record);
  if (entry === null) return;
  if (entry.cause.type === "repository-deletion") await noteUndone(transaction, entry);
  await restoreRepositoryValues(transaction, job, entry);
  // An entry stays until all its tags are back, so that the rest can still be restored.
  if (result.conflictCount > 0) return;
  for await (const { tag } of job.tags ? entryTagsOf(transaction, entry, entry.digest) : []) {
    if (
      !(await manifestTags.has(transaction, {
        repository: job.repository,
        digest: entry.digest,
        tag,
      }))
    )
      return;
  }
  unlistEntry(transaction, entry);
}

async function noteUndone(transaction: Transaction, entry: TrashEntry): Promise<void> {
  const { deletedMs } = entry;
  const undone = await undoneDeletions.get(transaction, entry);
  if (undone === null || undone.deletedMs < deletedMs)
    undoneDeletions.put(transaction, entry, { deletedMs });
}
