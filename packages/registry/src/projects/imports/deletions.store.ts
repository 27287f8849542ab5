// Repeats a deletion of an import's source. It deletes only what an import copied and no user has pushed
// or attached anything to, and only into the recycle bin.

import { ok, type Result } from "@sampan/env";
import type { Reader, Store } from "@sampan/kv/txn";
import type { Digest, RepositoryName, Tag } from "@sampan/oci/model";
import {
  type ApiImportedDeletion,
  type CommitFailure,
  oneSnapshot,
  scanPages,
  withSnapshot,
} from "../../base/index.ts";
import {
  areCopies,
  deleteArtifact,
  deleteRepository,
  deleteTagUnless,
  findImmutable,
  findProtections,
  findRepository,
  findSubject,
  hasTrash,
  isChild,
  listManifests,
  type ManifestOf,
  manifestLinks,
  planDeletion,
  readImmutableTags,
  subjectOfTag,
  tagRecords,
  tagsOf,
} from "../../content/index.ts";
import type { Import } from "./updates.store.ts";

export interface ImportedDeletion extends Import {
  readonly isDryRun: boolean;
  /** Also deletes an accessory whose subject is here. */
  readonly detaches: boolean;
}

type Outcome = Promise<Result<ApiImportedDeletion, CommitFailure>>;

const pageSize = 1_000;
const cause = { type: "import" } as const;
const isLocalChild = async (reader: Reader, { repository, digest }: ManifestOf) =>
  !(await areCopies(reader, repository, [digest]));

export function deleteImportedArtifact(
  store: Store,
  what: ImportedDeletion,
  digest: Digest,
): Outcome {
  const { repository, actor, nowMs } = what;
  return deleteIfAllowed(store, what, {
    judge: (reader) => judgeArtifact(reader, what, digest),
    remove: (isKept) =>
      deleteArtifact(store, {
        repository,
        digest,
        actor,
        nowMs,
        cause,
        isKept,
        isChildKept: isLocalChild,
      }),
  });
}

export function deleteImportedTag(store: Store, what: ImportedDeletion, tag: Tag): Outcome {
  const { repository, actor, nowMs } = what;
  return deleteIfAllowed(store, what, {
    judge: (reader) => judgeTag(reader, what, tag),
    remove: (isKept) => deleteTagUnless(store, { repository, tag, actor, nowMs, cause }, isKept),
  });
}

/** Deletes it as a whole, so that it can be restored as a whole. */
export async function deleteImportedRepository(store: Store, what: ImportedDeletion): Outcome {
  const { repository, actor, nowMs } = what;
  const verdict = await deleteIfAllowed(store, what, {
    judge: (reader) => judgeRepository(reader, repository),
    // A push does not conflict with this deletion, so each of its steps looks for one.
    remove: () => deleteRepository(store, { repository, actor, nowMs, onlyCopies: true }),
  });
  if (what.isDryRun || !verdict.ok || verdict.value.state !== "deleted") return verdict;
  const revived = await withSnapshot(store, (reader) => findRepository(reader, repository));
  return revived === null ? verdict : ok({ state: "local" });
}

interface Steps {
  judge(reader: Reader): Promise<ApiImportedDeletion>;
  /** `isKept` judges again, in the deleting transaction. */
  remove(
    isKept: (reader: Reader) => Promise<boolean>,
  ): Promise<Result<null, { readonly code: string }>>;
}

async function deleteIfAllowed(
  store: Store,
  { isDryRun }: ImportedDeletion,
  { judge, remove }: Steps,
): Outcome {
  let verdict = await withSnapshot(store, judge);
  if (isDryRun || verdict.state !== "deleted") return ok(verdict);
  const removed = await remove(async (reader) => {
    verdict = await judge(reader);
    return verdict.state !== "deleted";
  });
  if (removed.ok) return ok(verdict);
  const { code } = removed.error;
  if (code === "contended" || code === "undetermined") return { ok: false, error: { code } };
  if (verdict.state !== "deleted") return ok(verdict);
  if (code === "tag-immutable") return ok({ state: "immutable" });
  return ok({ state: code === "manifest-in-use" ? "listed" : "absent" });
}

async function judgeArtifact(
  reader: Reader,
  { repository, detaches }: ImportedDeletion,
  digest: Digest,
): Promise<ApiImportedDeletion> {
  const root = { repository, digest };
  if (!(await manifestLinks.has(reader, { repository, digest }))) return { state: "absent" };
  if (await isChild(reader, root)) return { state: "listed" };
  const subject = detaches ? null : await findSubject(reader, root);
  if (subject !== null) return { state: "attached", subject };
  const options = { gone: new Set<string>(), keepSinceMs: null, isChildKept: isLocalChild };
  const plan = await planDeletion(reader, root, options);
  const tags = [...plan.tags];
  for await (const tag of tagsOf(reader, root)) tags.push(tag);
  const digests = plan.manifests.map((each) => each.digest);
  const verdict = await judgeAll(reader, repository, { digests, tags });
  return { ...verdict, dependants: digests.length - 1 + plan.tags.size };
}

async function judgeTag(
  reader: Reader,
  { repository, detaches }: ImportedDeletion,
  tag: Tag,
): Promise<ApiImportedDeletion> {
  const value = await reader.get(tagRecords.key({ repository, tag })); // tidy: decoded only if needed
  if (value === null) return { state: "absent" };
  const subject = detaches ? null : subjectOfTag(tag);
  if (subject !== null && (await manifestLinks.has(reader, { repository, digest: subject })))
    return { state: "attached", subject };
  return judgeAll(reader, repository, { digests: [tagRecords.decode(value).digest], tags: [tag] });
}

async function judgeAll(
  reader: Reader,
  repository: RepositoryName,
  { digests, tags }: { readonly digests: readonly Digest[]; readonly tags: readonly Tag[] },
): Promise<ApiImportedDeletion> {
  if (!(await areCopies(reader, repository, digests))) return { state: "local" };
  for (let at = 0; at < tags.length; at += pageSize) {
    const values = await reader.getMany(
      tags.slice(at, at + pageSize).map((tag) => tagRecords.key({ repository, tag })),
    );
    if (values.some(isLocalTag)) return { state: "local" };
  }
  const immutable = await readImmutableTags(reader, repository);
  if (tags.some((tag) => immutable.has(tag))) return { state: "immutable" };
  // An artifact counts as running if one of its children does, so the first digest is enough.
  if (await isProtected(reader, repository, digests.slice(0, 1))) return { state: "running" };
  return { state: (await hasTrash(reader, repository)) ? "deleted" : "no-bin" };
}

async function isProtected(
  reader: Reader,
  repository: RepositoryName,
  digests: readonly Digest[],
): Promise<boolean> {
  const manifests = digests.map((digest) => ({ repository, digest }));
  return (await findProtections(reader, manifests, { cause })).some((each) => each !== null);
}

const isLocalTag = (value: Uint8Array | null) =>
  value !== null && !tagRecords.decode(value).isReplicated;

async function judgeRepository(
  reader: Reader,
  repository: RepositoryName,
): Promise<ApiImportedDeletion> {
  for (let after: Digest | null = null; ;) {
    const { manifests } = await listManifests(reader, repository, { after, limit: pageSize });
    const digests: Digest[] = manifests.map(({ digest }) => digest);
    if (after === null && digests.length === 0) return { state: "absent" };
    if (!(await areCopies(reader, repository, digests))) return { state: "local" };
    if (await isProtected(reader, repository, digests)) return { state: "running" };
    after = digests[pageSize - 1] ?? null;
    if (after === null) break;
  }
  const range = tagRecords.range({ repository });
  for await (const tags of scanPages(oneSnapshot(reader), range, { limit: pageSize })) {
    if (tags.some(({ value }) => isLocalTag(value))) return { state: "local" };
  }
  const immutable = await readImmutableTags(reader, repository);
  if (await findImmutable(reader, { repository, digest: null }, immutable))
    return { state: "immutable" };
  return { state: (await hasTrash(reader, repository)) ? "deleted" : "no-bin" };
}
