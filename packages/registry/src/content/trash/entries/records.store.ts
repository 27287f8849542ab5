// The records of the recycle bin. An entry is self-contained: it has a member for the artifact and for
// each of its children and accessories, even for those that stayed in the repository. No later deletion,
// and no other entry, can therefore make it incomplete.

import { IoError } from "@sampan/env";
import type { Entry, Key, Range, Reader } from "@sampan/kv/txn";
import type { Digest, RepositoryName, Tag } from "@sampan/oci/model";
import {
  byUser,
  type Cause,
  digest,
  empty,
  fields,
  json,
  type KeyFormat,
  readable,
  rising,
  rowsIn,
  table,
  tag,
  text,
  u32,
  type ValueFormat,
} from "../../../base/index.ts";
import type { SbomRecord } from "../../assessments/sbom-types.core.ts";
import type { CopyOrigin } from "../../manifests/lazy-copies.ts";
import type { ManifestRecord } from "../../manifests/manifest-records.ts";
import type { RepositoryValues } from "../../repositories/imported.store.ts";
import { deletedMsIn, type EntryOf, idIn, isEntryId, type PathOf } from "./keys.store.ts";

export interface TrashManifest extends ManifestRecord {
  readonly digest: Digest;
  readonly pulledMs: number | null;
  readonly labelIds: readonly number[];
}

export interface TrashEntry extends EntryOf, PathOf, TrashManifest {
  /** `tag` if only tags were deleted, and the artifact stayed. */
  readonly kind: "artifact" | "tag";
  /** Wall clock. All entries of one repository deletion have the same time. */
  readonly deletedMs: number;
  readonly actor: string;
  readonly cause: Cause;
  /** The tags of the artifact itself. */
  readonly tagCount: number;
  readonly childCount: number;
  readonly accessoryCount: number;
}

/** The index by member stores a role's position. The children of an accessory are accessories. */
export const memberRoles = ["root", "child", "accessory"] as const;

export interface TrashMember extends TrashManifest {
  readonly role: (typeof memberRoles)[number];
  /** The blobs that the manifest held in its repository. */
  readonly blobs: readonly Digest[];
  readonly wasScanned?: boolean | undefined;
  readonly sbom?: SbomRecord | undefined;
  /** The manifest once had an accessory tag of this subject (`recordFormerAccessory`). */
  readonly formerSubject?: Digest | undefined;
  /** The manifest is an eStargz copy. In the entry of its original it has the role of an accessory. */
  readonly origin?: CopyOrigin | undefined;
}

export function isAttachedCopy({ role, origin }: TrashMember): boolean {
  return role === "accessory" && origin !== undefined;
}

export interface TrashTag {
  readonly tag: Tag;
  readonly digest: Digest;
  readonly pushedMs: number;
  readonly pulledMs: number | null;
  readonly tagVersion: number;
}

export interface UnlistedEntry {
  readonly entry: TrashEntry;
  /** The progress of a deletion that is still writing the entry. Without it, the entry is being removed. */
  readonly walk?: object;
  /** Garbage collection skips the grace period for what the removal frees. */
  readonly isUrgent?: boolean | undefined;
}

/** A step ends at this many keys, which leaves room for one more member of the largest size. */
export const stepKeys = 800;

const byEntry = { projectId: u32, id: text };
const nameOf = ({ projectId, id }: EntryOf) =>
  `the entry ${id} in the recycle bin of project ${projectId}`;
const indexRow = { value: empty, name: nameOf, repair: "delete" } as const;

/** Every removal of an entry deletes this record first, so a restore locks it. */
export const listedEntries = table({
  prefix: ["trash", 1],
  key: fields(byEntry),
  value: json<TrashEntry>(),
  name: nameOf,
  async repair({ transaction }, of) {
    const entry = await rebuildEntry(transaction, of, "listed");
    if (entry === null) entriesByAge.delete(transaction, of);
    return entry;
  },
});

/** The entries that are being written or removed. A deletion that finds none begins another. */
export const unlistedEntries = table<EntryOf, UnlistedEntry>({
  prefix: ["trash", 2],
  key: fields(byEntry),
  value: json(),
  name: nameOf,
  async repair({ transaction }, of) {
    const entry = await rebuildEntry(transaction, of, "unlisted");
    return entry && { entry };
  },
});

export const entryMembers = table({
  prefix: ["trash", 3],
  key: fields({ ...byEntry, position: u32 }),
  value: json<TrashMember>(),
  name: nameOf,
  // Without the member, a restore would seem complete although it lacks a manifest.
  repair: { advice: "purge the entry" },
});

export const entryTags = table({
  prefix: ["trash", 4],
  key: fields({ ...byEntry, digest, tag }),
  value: json<TrashTag>(),
  name: nameOf,
  async repair({ transaction }, of) {
    const entry = await findEntry(transaction, of);
    if (entry === null) return null;
    const { pushedMs } = entry;
    return { tag: of.tag, digest: of.digest, pushedMs, pulledMs: null, tagVersion: pushedMs };
  },
});

// The first three indexes have only the listed entries.

export const entriesByPath = table({
  ...indexRow,
  prefix: ["trash", 5],
  key: fields({ projectId: u32, path: text, id: text }),
});

export const entriesByExecution = table({
  ...indexRow,
  prefix: ["trash", 6],
  key: fields({ projectId: u32, executionId: rising, id: text }),
});

export const entriesByAge = table({
  ...indexRow,
  prefix: ["trash", 7],
  key: fields({ id: text, projectId: u32 }),
});

export const entriesByTag = table({
  ...indexRow,
  prefix: ["trash", 8],
  key: fields({ projectId: u32, tag, path: text, id: text }),
});

const roleByte: ValueFormat<TrashMember["role"]> = {
  encode: (role) => Uint8Array.of(memberRoles.indexOf(role)),
  decode([position = -1]) {
    const role = memberRoles[position];
    if (role === undefined) throw new IoError("corrupt", "a member has an unknown role");
    return role;
  },
};

/** The digest is stored as text, so that its first characters find it. */
export const entriesByMember = table({
  prefix: ["trash", 9],
  key: fields({ projectId: u32, digest: text as KeyFormat<Digest>, path: text, id: text }),
  value: roleByte,
  name: nameOf,
  async repair({ transaction }, of) {
    for await (const member of membersOf(transaction, of)) {
      if (member.digest === of.digest) return member.role;
    }
    return null;
  },
});

/** The records of earlier releases have only `text`. */
export interface DeletedRepository {
  readonly text: string;
  readonly deletedMs?: number;
  readonly createdMs?: number;
  readonly pullCount?: number;
  /** What the last import stored. Without it, the next import would add its pulls again. */
  readonly imported?: RepositoryValues | null;
}

/** The description and the figures that a repository had when it was last deleted. */
export const deletedDescriptions = table({
  prefix: ["trash", 10],
  key: fields({ projectId: u32, path: text }),
  value: json<DeletedRepository>(),
  name: ({ projectId, path }) =>
    `the description of the deleted repository ${path} of project ${projectId}`,
  repair: "delete",
});

/** The listed entries of one project, or of all projects if `projectId` is null. */
export function entriesRange(projectId: number | null): Range {
  return listedEntries.range(projectId === null ? null : { projectId });
}

/** The tags of one member, or of all members if `member` is null. */
export function entryTagsRange({ projectId, id }: EntryOf, member: Digest | null): Range {
  return entryTags.range({ projectId, id, ...(member && { digest: member }) });
}

/** The index rows that exist while the entry is listed. */
export function listingKeys(entry: TrashEntry): Key[] {
  const { executionId } = entry.cause;
  const keys = [entriesByAge.key(entry), entriesByPath.key(entry)];
  if (executionId === undefined) return keys;
  return [...keys, entriesByExecution.key({ ...entry, executionId })];
}

export function repositoryOf(project: { readonly name: string }, of: PathOf): RepositoryName {
  return `${project.name}/${of.path}` as RepositoryName;
}

/** Returns null unless the entry is listed. The ID may be any text. */
export async function findEntry(reader: Reader, of: EntryOf): Promise<TrashEntry | null> {
  const key = isEntryId(of.id) ? listedEntries.key(of) : null;
  const value = key && (await reader.get(key));
  return key === null || value === null ? null : entryIn(reader, { key, value });
}

/** An unreadable entry is rebuilt from its key and its other rows, so it can be restored and purged. */
export async function entryIn(reader: Reader, { key, value }: Entry): Promise<TrashEntry> {
  return (
    readable(value, listedEntries.decode) ??
    (await rebuildEntry(reader, listedEntries.idOf(key), "listed")) ??
    listedEntries.decode(value)
  );
}

/** Returns null if too little of it is left. An unlisted entry may lack its root, and is only removed. */
async function rebuildEntry(
  reader: Reader,
  of: EntryOf,
  state: "listed" | "unlisted",
): Promise<TrashEntry | null> {
  const index = state === "listed" ? entriesByPath : entriesByMember;
  let path: string | undefined;
  for await (const { key } of rowsIn(reader, index.range({ projectId: of.projectId }))) {
    if (idIn(key) !== of.id) continue;
    path = index.idOf(key).path;
    break;
  }
  const members = await Array.fromAsync(membersOf(reader, of));
  const root = members.find(({ role }) => role === "root" || state === "unlisted");
  if (root === undefined || path === undefined) return null;
  let tagCount = 0;
  for await (const _ of entryTagsOf(reader, of, root.digest)) tagCount += 1;
  const count = (role: TrashMember["role"]) =>
    members.filter((each) => each.role === role && !isAttachedCopy(each)).length;
  return {
    ...root,
    ...of,
    path,
    kind: "artifact",
    deletedMs: deletedMsIn(of.id),
    actor: "unknown",
    cause: byUser,
    tagCount,
    childCount: count("child"),
    accessoryCount: count("accessory"),
  };
}

/** Yields children before their index, and the artifact before all accessories. */
export async function* membersOf(reader: Reader, of: EntryOf): AsyncGenerator<TrashMember> {
  const range = entryMembers.range({ projectId: of.projectId, id: of.id });
  for await (const { value } of rowsIn(reader, range)) yield entryMembers.decode(value);
}

/** The keys that `memberPages` reads at once, unless it is given more entries than that. */
const memberKeysMax = 1_024;

/**
 * Yields the readable members of many entries, with one read for each page. Positions have no gaps, so each
 * read asks for the next few of every entry that has not ended.
 */
export async function* memberPages<Of extends EntryOf>(
  reader: Reader,
  entries: readonly Of[],
): AsyncGenerator<{ readonly entry: Of; readonly member: TrashMember }[]> {
  const members = entryMembers.withFallback("unreadable");
  for (let open = entries, start = 0; open.length > 0;) {
    const count = Math.min(start + 2, Math.ceil(memberKeysMax / open.length));
    const positions = Array.from({ length: count }, (_, at) => start + at);
    const ids = open.flatMap((entry) => positions.map((position) => ({ ...entry, position })));
    const found = await members.getMany(reader, ids);
    yield open.flatMap((entry, at) =>
      found
        .slice(at * count, (at + 1) * count)
        .flatMap((member) => (member === null || member === "unreadable" ? [] : { entry, member })),
    );
    open = open.filter((_, at) => found[(at + 1) * count - 1] !== null);
    start += count;
  }
}

/** Yields the tags of one member, or of all members if `digest` is null. Skips unreadable ones. */
export async function* entryTagsOf(
  reader: Reader,
  of: EntryOf,
  digest: Digest | null,
): AsyncGenerator<TrashTag> {
  for await (const { value } of rowsIn(reader, entryTagsRange(of, digest))) {
    const tag = readable(value, entryTags.decode);
    if (tag !== null) yield tag;
  }
}
