// Follows references between damaged content and the images that it breaks.

import type { Reader } from "@sampan/kv/txn";
import type { Digest, RepositoryName } from "@sampan/oci/model";
import { findProjectById, hasRows, ignoreUnreadable } from "../../base/index.ts";
import { listBlobRepositories } from "../blobs/blob-links.ts";
import { locateBlobs } from "../manifests/batch-lookups.ts";
import { manifestOutlines } from "../manifests/content-records.ts";
import { referenceRows } from "../references.ts";
import { manifestTags } from "../tags/tag-times.ts";
import { type EntryOf, holderOf } from "../trash/entries/keys.store.ts";
import {
  entryTags,
  entryTagsRange,
  findEntry,
  repositoryOf,
} from "../trash/entries/records.store.ts";
import { listDamagedManifests, type StoredCopy } from "./damage.store.ts";

/** Each name may cost this many manifests, because the platforms of an index all lead to its tags. */
const manifestsPerName = 4;
/** The manifests of an index that are searched for damage. The others count as intact. */
const partsMax = 256;

interface Use {
  readonly repository: RepositoryName;
  readonly digest: Digest;
}

const referenceKinds = { blob: "blob", manifest: "content" } as const;

/** Returns true if an image has the content, in a repository or in the recycle bin. */
export function isUsed(
  reader: Reader,
  { kind, digest }: Pick<StoredCopy, "kind" | "digest">,
): Promise<boolean> {
  return hasRows(reader, referenceRows.range({ digest, kind: referenceKinds[kind] }));
}

/** Returns a phrase such as "used by library/app:v1, library/app:v2 and more". */
export async function describeUses(
  reader: Reader,
  { kind, digest }: Pick<StoredCopy, "kind" | "digest">,
  namesMax: number,
): Promise<string> {
  const limit = namesMax * manifestsPerName;
  const how = referenceKinds[kind];
  const queue = await listUses(reader, { digest, repository: null }, how, limit + 1);
  const names = new Set<string>();
  for (let visited = 0; visited < limit && names.size <= namesMax; visited += 1) {
    const use = queue.shift();
    if (use === undefined) break;
    const holder = holderOf(use.repository);
    if (holder !== null) {
      const deleted = await namesInBin(reader, holder, limit).catch(ignoreUnreadable);
      for (const name of deleted ?? ["an image"]) names.add(`${name} (in the recycle bin)`);
      continue;
    }
    const [tags, parents] = await Promise.all([
      manifestTags.scanIds(reader, manifestTags.range(use), { limit }),
      listUses(reader, use, "child", limit),
    ]);
    for (const { tag } of tags) names.add(`${use.repository}:${tag}`);
    if (tags.length + parents.length === 0) names.add(`${use.repository}@${use.digest}`);
    queue.unshift(...parents);
  }
  if (names.size === 0) {
    const linking = await listBlobRepositories(reader, digest, namesMax);
    return `used by no image${linking.length === 0 ? "" : ` of ${linking.join(", ")}`}`;
  }
  const hasMore = names.size > namesMax || queue.length > 0;
  return `used by ${[...names].slice(0, namesMax).join(", ")}${hasMore ? " and more" : ""}`;
}

/** Returns true if a marked blob or manifest is below this manifest. */
export async function hasDamagedPart(reader: Reader, root: Digest): Promise<boolean> {
  const damaged = await listDamagedManifests(reader);
  const manifests = new Set([root]);
  for (const digest of manifests) {
    if (damaged.includes(digest)) return true;
    const outline = await manifestOutlines.readable.get(reader, digest);
    if (outline === null) continue;
    if ((await locateBlobs(reader, outline.blobs)).some((blob) => blob?.isDamaged)) return true;
    for (const child of outline.children.slice(0, partsMax - manifests.size)) manifests.add(child);
  }
  return false;
}

async function listUses(
  reader: Reader,
  of: { readonly digest: Digest; readonly repository: RepositoryName | null },
  kind: "blob" | "content" | "child",
  limit: number,
): Promise<Use[]> {
  const { digest, repository } = of;
  const range = referenceRows.range({ digest, kind, ...(repository && { repository }) });
  const rows = await referenceRows.scanIds(reader, range, { limit });
  return rows.map((row) => ({ repository: row.repository, digest: row.manifest ?? digest }));
}

async function namesInBin(reader: Reader, holder: EntryOf, limit: number): Promise<string[]> {
  const entry = await findEntry(reader, holder);
  if (entry === null) return [];
  const project = await findProjectById(reader, entry.projectId);
  if (project === null) return [`${entry.path} of the deleted project ${entry.projectId}`];
  const repository = repositoryOf(project, entry);
  const tags = await entryTags.scanIds(reader, entryTagsRange(holder, entry.digest), { limit });
  if (tags.length === 0) return [`${repository}@${entry.digest}`];
  return tags.map(({ tag }) => `${repository}:${tag}`);
}
