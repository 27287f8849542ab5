// The records that tie an eStargz copy to its original, in the same repository (ADR 0047). A converted
// child of an index is tied to the original child in the same way. Only a conversion, or the restore of
// a copy, writes them: nothing in a manifest makes it a copy. The keys follow
// `featurePrefix("lazyPull", kind)`:
//
//   1  repository:text original:digest   the digest of its copy
//   2  repository:text copy:digest       `CopyOrigin`
//
// Both exist as long as the copy does, so a deletion of the original still finds it. Release 0.3.0
// deletes manifests without them, so readers also check that the other manifest is there.

import type { Key, Reader, Snapshot, Store, Transaction } from "@sampan/kv/txn";
import type { Digest, RepositoryName } from "@sampan/oci/model";
import type { ProjectName } from "../../core/project-name.ts";
import { digestSegment, textSegment } from "../../meta/key-segments.ts";
import {
  bytes,
  featurePrefix,
  keyAfter,
  manifestKey,
  readFeatureKey,
  under,
} from "../../meta/keys.ts";
import { decodeJson, encodeJson, readable } from "../../meta/record-bytes.ts";
import { withSnapshot } from "../../meta/snapshot.ts";
import type { ManifestOf } from "./manifest-records.ts";

const recordVersion = 1;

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

const copiesPrefix = (repository: RepositoryName): string =>
  featurePrefix("lazyPull", 1) + textSegment(repository);

export function copyKey({ repository, digest }: ManifestOf): Key {
  return bytes(copiesPrefix(repository) + digestSegment(digest));
}

export function originKey({ repository, digest }: ManifestOf): Key {
  return bytes(featurePrefix("lazyPull", 2) + textSegment(repository) + digestSegment(digest));
}

/** Decodes the value of `copyKey`. An unreadable record ties nothing. */
export function copyIn(value: Uint8Array | null | undefined): Digest | null {
  return readable(value, (record) => decodeJson<{ copy: Digest }>(record, recordVersion).copy);
}

/** Decodes the value of `originKey`. An unreadable record ties nothing. */
export function originIn(value: Uint8Array | null | undefined): CopyOrigin | null {
  return readable(value, (record) => decodeJson<CopyOrigin>(record, recordVersion));
}

/** In most repositories this one scan saves a read per artifact or tag. */
export async function hasCopies(reader: Reader, repository: RepositoryName): Promise<boolean> {
  const range = under(copiesPrefix(repository));
  return (await reader.scan(range, { limit: 1, keysOnly: true })).length > 0;
}

export async function projectHasCopies(reader: Reader, project: ProjectName): Promise<boolean> {
  const range = under(`${featurePrefix("lazyPull", 1)}${project}/`);
  return (await reader.scan(range, { limit: 1, keysOnly: true })).length > 0;
}

const originalsPage = 256;

/** Lists the manifests of all repositories that have a copy. */
export async function* listOriginals(store: Store): AsyncGenerator<ManifestOf> {
  for (let range = under(featurePrefix("lazyPull", 1)); ; ) {
    const rows = await withSnapshot(store, (reader) =>
      reader.scan(range, { limit: originalsPage, keysOnly: true }),
    );
    for (const { key } of rows) {
      const segments = readFeatureKey(key);
      yield { repository: segments.text() as RepositoryName, digest: segments.digest() };
      range = { ...range, start: keyAfter(key) };
    }
    if (rows.length < originalsPage) return;
  }
}

/** Returns the copies that exist, in the order of `originals`. An original need not exist any more. */
export async function findCopies(
  reader: Reader,
  repository: RepositoryName,
  originals: readonly Digest[],
): Promise<(Digest | null)[]> {
  if (originals.length === 0) return [];
  const values = await reader.getMany(originals.map((digest) => copyKey({ repository, digest })));
  const copies = values.map(copyIn);
  const tied = copies.filter((copy) => copy !== null);
  if (tied.length === 0) return copies;
  const links = await reader.getMany(tied.map((copy) => manifestKey(repository, copy)));
  const present = new Set(tied.filter((_, index) => links[index] !== null));
  return copies.map((copy) => (copy !== null && present.has(copy) ? copy : null));
}

export async function findCopy(reader: Reader, original: ManifestOf): Promise<Digest | null> {
  return (await findCopies(reader, original.repository, [original.digest]))[0] ?? null;
}

/** Returns null unless the manifest is the copy of an original that the repository still has. */
export async function findOrigin(reader: Reader, copy: ManifestOf): Promise<CopyOrigin | null> {
  const origin = originIn(await reader.get(originKey(copy)));
  if (origin === null) return null;
  return (await reader.get(manifestKey(copy.repository, origin.original))) === null ? null : origin;
}

/** Returns false if the push attaches a copy to an original that is gone or has another one. */
export async function mayAttach(
  reader: Reader,
  push: ManifestOf & { readonly convertedFrom?: Digest | undefined },
): Promise<boolean> {
  const { repository, convertedFrom: digest } = push;
  if (digest === undefined) return true;
  const [link, copy] = await Promise.all([
    reader.get(manifestKey(repository, digest)),
    findCopy(reader, { repository, digest }),
  ]);
  return link !== null && (copy ?? push.digest) === push.digest;
}

/** The transaction must also link or lock the copy, and lock the original. */
export function tieCopy(transaction: Transaction, copy: ManifestOf, origin: CopyOrigin): void {
  const original = { repository: copy.repository, digest: origin.original };
  transaction.put(copyKey(original), encodeJson(recordVersion, { copy: copy.digest }));
  putOrigin(transaction, copy, origin);
}

export function putOrigin(transaction: Transaction, copy: ManifestOf, origin: CopyOrigin): void {
  const { isPushed, original } = origin;
  // `countGenerated` relies on the order of the fields.
  transaction.put(originKey(copy), encodeJson(recordVersion, { isPushed, original }));
}

/** Returns true for a copy that no user has pushed or tagged. It is no artifact of its own. */
export async function isGenerated(reader: Reader, of: ManifestOf): Promise<boolean> {
  return originIn(await reader.get(originKey(of)))?.isPushed === false;
}

export async function withoutGenerated<Manifest extends ManifestOf>(
  reader: Reader,
  manifests: readonly Manifest[],
): Promise<Manifest[]> {
  if (manifests.length === 0) return [];
  const values = await reader.getMany(manifests.map(originKey));
  return manifests.filter((_, index) => originIn(values[index])?.isPushed !== false);
}

/** Counts the generated copies of all repositories. */
export async function countGenerated(reader: Snapshot): Promise<number> {
  const valueStart = encodeJson(recordVersion, { isPushed: false }).subarray(0, -1);
  const all = under(featurePrefix("lazyPull", 2));
  return (await reader.count(all, { skip: 0, limit: 0, valueStart })).total;
}

/** Removes both records if the manifest is a copy. The transaction that deletes a manifest calls it. */
export async function untieCopy(transaction: Transaction, copy: ManifestOf): Promise<void> {
  const value = await transaction.get(originKey(copy));
  if (value === null) return;
  transaction.delete(originKey(copy));
  const origin = originIn(value);
  if (origin === null) return;
  const key = copyKey({ repository: copy.repository, digest: origin.original });
  if (copyIn(await transaction.get(key)) === copy.digest) transaction.delete(key);
}
