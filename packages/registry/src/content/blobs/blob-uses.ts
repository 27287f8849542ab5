// Finds the repositories that use a blob, through a link or through a manifest that references it.

import { forEachConcurrently } from "@sampan/env/async";
import type { Reader } from "@sampan/kv/txn";
import type { Digest, RepositoryName } from "@sampan/oci/model";
import { hasRows, oneSnapshot, readable, scanPages } from "../../base/index.ts";
import { blobLinks, referenceRows } from "../references.ts";
import { type BlobOf, isNamed } from "./blob-links.ts";
import { hasLeases } from "./layer-leases.ts";

export interface BlobUses {
  /** Repositories with a live link to the blob. */
  readonly linking: ReadonlySet<RepositoryName>;
  /** Repositories with a manifest that references the blob. */
  readonly naming: ReadonlySet<RepositoryName>;
  /** True if a container may have the blob mounted (layer-leases.ts). */
  readonly isLeased: boolean;
  /** True if the two sets are complete; false if there may be more references than were read. */
  readonly isWhole: boolean;
}

/** Most blobs have fewer references. For the others, more are read only when needed. */
const usesPage = 16;
const linksPage = 256;
/** A remote store answers concurrent scans in one round trip. */
const scansAtOnce = 64;

export async function readBlobUses(
  reader: Reader,
  digests: Iterable<Digest>,
): Promise<Map<Digest, BlobUses>> {
  const uses = new Map<Digest, BlobUses>();
  // Without lazy pulls, this one scan saves another for each blob.
  let anyLease: Promise<boolean> | undefined;
  await forEachConcurrently([...digests], scansAtOnce, async (digest) => {
    anyLease ??= hasLeases(reader, null);
    const [references, mayBeLeased] = await Promise.all([readReferences(reader, digest), anyLease]);
    uses.set(digest, { ...references, isLeased: mayBeLeased && (await hasLeases(reader, digest)) });
  });
  return uses;
}

async function readReferences(reader: Reader, digest: Digest): Promise<Omit<BlobUses, "isLeased">> {
  // References of the kinds `link` and `blob` are adjacent, so one scan reads both.
  const { start } = referenceRows.range({ digest, kind: "link" });
  const { end } = referenceRows.range({ digest, kind: "blob" });
  const entries = await reader.scan({ start, end }, { limit: usesPage });
  const linking = new Set<RepositoryName>();
  const naming = new Set<RepositoryName>();
  for (const { key, value } of entries) {
    const { kind, repository } = referenceRows.idOf(key);
    if (kind === "blob") naming.add(repository);
    else if (isLive(value)) linking.add(repository);
  }
  return { linking, naming, isWhole: entries.length < usesPage };
}

/** Returns true if a manifest of the repository references the blob. */
export async function isNamedBy(reader: Reader, uses: BlobUses, of: BlobOf): Promise<boolean> {
  if (uses.naming.has(of.repository)) return true;
  return uses.isWhole ? false : isNamed(reader, of);
}

/**
 * Returns true if the blob has a lease, any manifest references it, or a repository outside `without`
 * has a live link to it.
 */
export async function isBlobNeeded(
  reader: Reader,
  uses: BlobUses,
  { digest, without }: { readonly digest: Digest; readonly without: ReadonlySet<RepositoryName> },
): Promise<boolean> {
  if (uses.naming.size > 0 || uses.isLeased) return true;
  for (const repository of uses.linking) if (!without.has(repository)) return true;
  if (uses.isWhole) return false;
  if (await hasRows(reader, referenceRows.range({ digest, kind: "blob" }))) return true;
  const links = referenceRows.range({ digest, kind: "link" });
  for await (const page of scanPages(oneSnapshot(reader), links, { limit: linksPage })) {
    const linking = page.filter(({ value }) => isLive(value));
    if (linking.some(({ key }) => !without.has(referenceRows.idOf(key).repository))) return true;
  }
  return false;
}

/** An unreadable link may be live, so it keeps its blob. */
function isLive(link: Uint8Array): boolean {
  return (readable(link, blobLinks.decode)?.state.type ?? "live") === "live";
}
