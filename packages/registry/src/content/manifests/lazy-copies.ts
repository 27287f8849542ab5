// The records that tie an eStargz copy to its original, in the same repository (ADR 0047). A converted
// child of an index is tied to the original child in the same way. Only a conversion, or the restore of
// a copy, writes them: nothing in a manifest makes it a copy.
//
// Both exist as long as the copy does, so a deletion of the original still finds it. Release 0.3.0
// deleted manifests without them, so readers also check that the other manifest is there.

import type { Reader, Snapshot, Store, Transaction } from "@sampan/kv/txn";
import type { Digest, RepositoryName } from "@sampan/oci/model";
import {
  byManifest,
  hasRows,
  inProject,
  json,
  type ProjectName,
  readable,
  snapshotPerRead,
  table,
} from "../../base/index.ts";
import type { ManifestOf } from "./manifest-records.ts";
import { manifestLinks } from "./manifest-records.ts";

/** The `details` of the audit event for a new copy are this, a space and its digest. */
export const copyAddedDetails = "added the eStargz copy";

/** The same for a copy that was deleted. */
export const copyRemovedDetails = "removed the eStargz copy";

export interface CopyOrigin {
  /** A copy names its original in an annotation, so two originals never have the same copy. */
  readonly original: Digest;
  /** A user has pushed the same manifest, so it is an artifact too and outlives the original. */
  readonly isPushed: boolean;
}

/** By the digest of the original. In both tables, an unreadable record ties nothing. */
export const lazyCopies = table({
  prefix: ["lazyPull", 1],
  key: byManifest,
  value: json<{ readonly copy: Digest }>(),
  name: "the eStargz copy of",
  ifDamaged: "absent",
  repair: "delete",
});

/** By the digest of the copy. */
export const copyOrigins = table({
  prefix: ["lazyPull", 2],
  key: byManifest,
  value: json<CopyOrigin>(),
  name: "the original of the eStargz copy",
  ifDamaged: "absent",
  repair: "delete",
  deletedWith: { manifest: untieCopy },
});

export function originIn(value: Uint8Array | null | undefined): CopyOrigin | null {
  return readable(value, copyOrigins.decode);
}

/** In most repositories this one scan saves a read per artifact or tag. */
export async function hasCopies(reader: Reader, repository: RepositoryName): Promise<boolean> {
  return hasRows(reader, lazyCopies.range({ repository }));
}

export async function projectHasCopies(reader: Reader, project: ProjectName): Promise<boolean> {
  return hasRows(reader, inProject(lazyCopies, project));
}

const originalsPage = 256;

/** Lists the manifests of all repositories that have a copy. */
export async function* listOriginals(store: Store): AsyncGenerator<ManifestOf> {
  const options = { limit: originalsPage };
  for await (const page of lazyCopies.idPages(
    snapshotPerRead(store),
    lazyCopies.range(),
    options,
  )) {
    yield* page;
  }
}

/** Returns the copies that exist, in the order of `originals`. An original need not exist any more. */
export async function findCopies(
  reader: Reader,
  repository: RepositoryName,
  originals: readonly Digest[],
): Promise<(Digest | null)[]> {
  const records = await lazyCopies.getMany(
    reader,
    originals.map((digest) => ({ repository, digest })),
  );
  const copies = records.map((record) => record?.copy ?? null);
  const tied = copies.filter((copy) => copy !== null);
  if (tied.length === 0) return copies;
  const present = new Set(
    await manifestLinks.existing(reader, tied, (digest) => ({ repository, digest })),
  );
  return copies.map((copy) => (copy !== null && present.has(copy) ? copy : null));
}

export async function findCopy(reader: Reader, original: ManifestOf): Promise<Digest | null> {
  return (await findCopies(reader, original.repository, [original.digest]))[0] ?? null;
}

/** Returns null unless the manifest is the copy of an original that the repository still has. */
export async function findOrigin(reader: Reader, copy: ManifestOf): Promise<CopyOrigin | null> {
  const origin = await copyOrigins.get(reader, copy);
  if (origin === null) return null;
  return !(await manifestLinks.has(reader, {
    repository: copy.repository,
    digest: origin.original,
  }))
    ? null
    : origin;
}

/** Returns false if the push attaches a copy to an original that is gone or has another one. */
export async function mayAttach(
  reader: Reader,
  push: ManifestOf & { readonly convertedFrom?: Digest | undefined },
): Promise<boolean> {
  const { repository, convertedFrom: digest } = push;
  if (digest === undefined) return true;
  const [isLinked, copy] = await Promise.all([
    manifestLinks.has(reader, { repository, digest }),
    findCopy(reader, { repository, digest }),
  ]);
  return isLinked && (copy ?? push.digest) === push.digest;
}

/** The transaction must also link or lock the copy, and lock the original. */
export function tieCopy(transaction: Transaction, copy: ManifestOf, origin: CopyOrigin): void {
  const original = { repository: copy.repository, digest: origin.original };
  lazyCopies.put(transaction, original, { copy: copy.digest });
  putOrigin(transaction, copy, origin);
}

export function putOrigin(transaction: Transaction, copy: ManifestOf, origin: CopyOrigin): void {
  const { isPushed, original } = origin;
  // `countGenerated` relies on the order of the fields.
  copyOrigins.put(transaction, copy, { isPushed, original });
}

/** Returns true for a copy that no user has pushed or tagged. It is no artifact of its own. */
export async function isGenerated(reader: Reader, of: ManifestOf): Promise<boolean> {
  return (await copyOrigins.get(reader, of))?.isPushed === false;
}

export async function withoutGenerated<Manifest extends ManifestOf>(
  reader: Reader,
  manifests: readonly Manifest[],
): Promise<Manifest[]> {
  const origins = await copyOrigins.getMany(reader, manifests);
  return manifests.filter((_, index) => origins[index]?.isPushed !== false);
}

/** Counts the generated copies of all repositories. */
export async function countGenerated(reader: Snapshot): Promise<number> {
  const valueStart = Buffer.from('{"v":1,"isPushed":false');
  return (await reader.count(copyOrigins.range(), { skip: 0, limit: 0, valueStart })).total;
}

/** Removes both records if the manifest is a copy. */
async function untieCopy(transaction: Transaction, copy: ManifestOf): Promise<void> {
  const origin = await copyOrigins.withFallback("unreadable").get(transaction, copy);
  if (origin === null) return;
  copyOrigins.delete(transaction, copy);
  if (origin === "unreadable") return;
  const original = { repository: copy.repository, digest: origin.original };
  if ((await lazyCopies.get(transaction, original))?.copy === copy.digest)
    lazyCopies.delete(transaction, original);
}
