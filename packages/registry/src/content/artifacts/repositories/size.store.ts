// Measures a repository from its links and their references, so that a push maintains no counter. A
// repository has one link for each blob and manifest, so shared layers count once without a set of digests.

import type { Range, Reader } from "@sampan/kv/txn";
import type { Digest, RepositoryName } from "@sampan/oci/model";
import { hasRows } from "../../../base/index.ts";
import { locateBlobs } from "../../manifests/batch-lookups.ts";
import { describeManifest, manifestLinks } from "../../manifests/manifest-records.ts";
import { blobLinks, openReferences, referenceRows, referencesFrom } from "../../references.ts";
import { holdersPrefix } from "../../trash/entries/keys.store.ts";

/** Bytes, by what else uses them: nothing, only entries of the recycle bin, or another repository. */
export type Sizes = Record<"sole" | "trash" | "shared", number>;

/** Blobs come first, then the content of manifests. */
export interface Position {
  readonly kind: "blob" | "content";
  readonly after: Digest | null;
}

export const firstPosition: Position = { kind: "blob", after: null };

/** The size without the split by use, and the number of links that were read for it. */
export type Total = Record<"bytes" | "manifests" | "blobs", number>;

const linksPage = 50;

/** Adds one page of links to `sizes`. Returns null after the last page. */
export async function measurePage(
  reader: Reader,
  repository: RepositoryName,
  position: Position,
  sizes: Sizes,
): Promise<Position | null> {
  const { links, next } = await readLinks(reader, repository, { ...position, limit: linksPage });
  await Promise.all(
    links.map(async ({ digest, bytes }) => {
      const use = await findUse(reader, repository, digest, position.kind);
      if (use !== null) sizes[use] += bytes;
    }),
  );
  return next;
}

/** Like `measurePage`, but with at most one read for each link. */
export async function addUpPage(
  reader: Reader,
  repository: RepositoryName,
  page: Position & { readonly limit: number },
  total: Total,
): Promise<Position | null> {
  const { kind } = page;
  const { links, next } = await readLinks(reader, repository, page);
  total[kind === "blob" ? "blobs" : "manifests"] += links.length;
  await Promise.all(
    links.map(async ({ digest, bytes }) => {
      const own = referenceRows.range({ digest, kind, repository });
      if (kind === "content" || (await hasRows(reader, own))) total.bytes += bytes;
    }),
  );
  return next;
}

async function readLinks(
  reader: Reader,
  repository: RepositoryName,
  { kind, after, limit }: Position & { readonly limit: number },
): Promise<{ links: { digest: Digest; bytes: number }[]; next: Position | null }> {
  const table = kind === "content" ? manifestLinks : blobLinks;
  const range = table.range({ repository }, after && { repository, digest: after });
  const rows = await reader.scan(range, { limit });
  const digests = rows.map(({ key }) => table.idOf(key).digest);
  const stored =
    kind === "blob"
      ? await locateBlobs(reader, digests)
      : rows.map(({ value }) => describeManifest(value));
  const links = digests.map((digest, index) => ({ digest, bytes: stored[index]?.bytes ?? 0 }));
  const last = digests[limit - 1];
  if (last !== undefined) return { links, next: { kind, after: last } };
  return { links, next: kind === "blob" ? { kind: "content", after: null } : null };
}

/** Returns null for a blob that no manifest of the repository references. */
async function findUse(
  reader: Reader,
  repository: RepositoryName,
  digest: Digest,
  kind: Position["kind"],
): Promise<keyof Sizes | null> {
  const all = referenceRows.range({ digest, kind });
  const own = referenceRows.range({ digest, kind, repository });
  const holds = referencesFrom(digest, kind, holdersPrefix(null)).start;
  const firstIn = await openReferences(reader, { digest, kind });
  const has = async (part: Range) => (await firstIn(part)) !== null;
  if (!(await has(own))) return null;
  if (await has({ start: all.start, end: own.start })) return "shared";
  if (await has({ start: own.end ?? holds, end: holds })) return "shared";
  return (await has({ start: holds, end: all.end })) ? "trash" : "sole";
}
