// Finds indexes whose child manifests are missing from a repository. The registry does not let a child
// be deleted before its index, but earlier releases did.

import type { Key, Reader, Store } from "@sampan/kv/txn";
import type { Digest, RepositoryName } from "@sampan/oci/model";
import { findProject, keyAfter, projectOf, withSnapshot } from "../../base/index.ts";
import { manifestOutlines } from "../manifests/content-records.ts";
import { manifestLinks } from "../manifests/manifest-records.ts";
import { referenceRows } from "../references.ts";
import { holderOf } from "../trash/entries/keys.store.ts";

export interface IncompleteIndex {
  readonly repository: RepositoryName;
  /** The first missing child. */
  readonly child: Digest;
  /** The number of missing children. */
  readonly missing: number;
}

const childrenPage = 256;

/** Returns one entry for each repository that has the index without all of its child manifests. */
export async function findIncompleteIndexes(
  store: Store,
  index: Digest,
): Promise<IncompleteIndex[]> {
  const children = await withSnapshot(store, (reader) => childManifestsOf(reader, index));
  if (children.length === 0) return [];
  const { start, end } = referenceRows.range({ digest: index, kind: "content" });
  const found: IncompleteIndex[] = [];
  for (let from: Key | null = start; from !== null;) {
    const range = { start: from, end };
    // The index and its children are read in one snapshot, so a concurrent deletion is not reported.
    from = await withSnapshot(store, async (reader): Promise<Key | null> => {
      const [reference] = await reader.scan(range, { limit: 1, keysOnly: true });
      if (reference === undefined) return null;
      const { repository } = referenceRows.idOf(reference.key);
      // The references of the recycle bin come last.
      if (holderOf(repository) !== null) return null;
      const absent = await absentFrom(reader, repository, children);
      const [child] = absent;
      if (child !== undefined && !(await isInProxyCache(reader, repository))) {
        found.push({ repository, child, missing: absent.length });
      }
      return keyAfter(reference.key);
    });
  }
  return found;
}

/** A proxy cache project stores only the platforms that were pulled. */
async function isInProxyCache(reader: Reader, repository: RepositoryName): Promise<boolean> {
  const name = projectOf(repository);
  return name !== null && (await findProject(reader, name))?.registryId !== undefined;
}

/** An index may also list blobs, as BuildKit's cache does. Those are left out. */
async function childManifestsOf(reader: Reader, digest: Digest): Promise<Digest[]> {
  const outline = await manifestOutlines.readable.get(reader, digest);
  const { children = [], blobs = [], optionalBlobs = [] } = outline ?? {};
  const listedBlobs = new Set([...blobs, ...optionalBlobs]);
  return children.filter((child) => !listedBlobs.has(child));
}

async function absentFrom(
  reader: Reader,
  repository: RepositoryName,
  children: readonly Digest[],
): Promise<Digest[]> {
  const absent: Digest[] = [];
  for (let at = 0; at < children.length; at += childrenPage) {
    const page = children.slice(at, at + childrenPage);
    const isLinked = await manifestLinks.hasMany(
      reader,
      page.map((child) => ({ repository, digest: child })),
    );
    absent.push(...page.filter((_, position) => !isLinked[position]));
  }
  return absent;
}
