// The records of the recycle bin. An entry is self-contained: it has a member for the artifact and for
// each of its children and accessories, even for those that stayed in the repository. No later deletion,
// and no other entry, can therefore make it incomplete.

import type { Entry, Key, Range, Reader, Transaction } from "@sampan/kv/txn";
import type { Digest, RepositoryName, Tag } from "@sampan/oci/model";
import type { CopyOrigin } from "../../../content/manifests/lazy-copies.ts";
import type { ManifestRecord } from "../../../content/manifests/manifest-records.ts";
import { byUser, type Cause } from "../../../core/cause.ts";
import { readFeatureKey } from "../../../meta/keys.ts";
import { decodeJson, encodeJson, readable } from "../../../meta/record-bytes.ts";
import { scanPages } from "../../../meta/scan-pages.ts";
import { oneSnapshot } from "../../../meta/snapshot.ts";
import type { SbomRecord } from "../../sbom/sbom.core.ts";
import {
  ageKey,
  byExecution,
  byPath,
  deletedMsIn,
  descriptionKey,
  type EntryOf,
  entryKey,
  entryTagsRange,
  idIn,
  indexKey,
  isEntryId,
  membersRange,
  type PathOf,
  pathsRange,
} from "./keys.store.ts";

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

const recordVersion = 1;

export function putRecord(transaction: Transaction, key: Key, record: object): void {
  transaction.put(key, encodeJson(recordVersion, record));
}

export function decodeRecord<Fields extends object>(value: Uint8Array): Fields {
  return decodeJson<Fields>(value, recordVersion);
}

export async function findRecord<Fields extends object>(
  reader: Reader,
  key: Key,
): Promise<Fields | null> {
  const value = await reader.get(key);
  return value === null ? null : decodeRecord<Fields>(value);
}

/** The index rows that exist while the entry is listed. */
export function listingKeys(entry: TrashEntry): Key[] {
  const { projectId, id, cause } = entry;
  const keys = [ageKey(entry), indexKey(byPath(entry), id)];
  if (cause.executionId === undefined) return keys;
  return [...keys, indexKey(byExecution(projectId, cause.executionId), id)];
}

export function repositoryOf(project: { readonly name: string }, of: PathOf): RepositoryName {
  return `${project.name}/${of.path}` as RepositoryName;
}

/** Returns null unless the entry is listed. The ID may be any text. */
export async function findEntry(reader: Reader, of: EntryOf): Promise<TrashEntry | null> {
  const key = isEntryId(of.id) ? entryKey(of) : null;
  const value = key && (await reader.get(key));
  return key === null || value === null ? null : entryIn(reader, { key, value });
}

/** An unreadable entry is rebuilt from its key and its other rows, so it can be restored and purged. */
export async function entryIn(reader: Reader, { key, value }: Entry): Promise<TrashEntry> {
  const stored = readable(value, decodeRecord<TrashEntry>);
  if (stored !== null) return stored;
  const of = { projectId: readFeatureKey(key).u32(), id: idIn(key) };
  let path: string | undefined;
  for await (const row of rowsIn(reader, pathsRange(of.projectId))) {
    if (idIn(row.key) !== of.id) continue;
    const segments = readFeatureKey(row.key);
    segments.u32();
    path = segments.text();
    break;
  }
  const members: TrashMember[] = [];
  for await (const member of membersOf(reader, of)) members.push(member);
  const root = members.find(({ role }) => role === "root");
  if (root === undefined || path === undefined) return decodeRecord(value);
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
  for await (const { value } of rowsIn(reader, membersRange(of))) yield decodeRecord(value);
}

/** Yields the tags of one member, or of all members if `digest` is null. Skips unreadable ones. */
export async function* entryTagsOf(
  reader: Reader,
  of: EntryOf,
  digest: Digest | null,
): AsyncGenerator<TrashTag> {
  for await (const { value } of rowsIn(reader, entryTagsRange(of, digest))) {
    const tag = readable(value, decodeRecord<TrashTag>);
    if (tag !== null) yield tag;
  }
}

/** Returns the description that the repository had when it was deleted, or an empty string. */
export async function findDeletedDescription(reader: Reader, of: PathOf): Promise<string> {
  return (await findRecord<{ text: string }>(reader, descriptionKey(of)))?.text ?? "";
}

const rowsPage = 64;

export async function* rowsIn(reader: Reader, all: Range, reverse = false): AsyncGenerator<Entry> {
  for await (const page of scanPages(oneSnapshot(reader), all, { limit: rowsPage, reverse })) {
    yield* page;
  }
}
