// What the journal records about each object. precedence.core.ts combines two rows of one object.

import type { Digest, RepositoryName, Tag } from "@sampan/oci/model";
import {
  type AuditResourceType,
  type ProjectName,
  projectOf,
  type Visibility,
} from "../../base/index.ts";
import { type Ending, type Subject, subjectKey } from "../../content/index.ts";

/** The most projects of one name whose endings an entry keeps. */
const endingsMax = 16;

/** What a branch has seen happen to an object. It shows which of two branches has the newer state. */
export interface History {
  /** The last push or restore. Unlike `pushedMs` and `createdMs`, it is never carried over from before. */
  readonly arrivedMs?: number;
  /** The last deletion of a manifest that has arrived again. It removed all its labels. */
  readonly removedMs?: number;
  /** When each label was last added to a manifest or removed from it, by ID. */
  readonly labelledMs?: Readonly<Record<number, number>>;
  /**
   * One for each project that has had the manifest under this name, the latest last. Each has a recycle
   * bin of its own. Absent if the project of the last deletion is unknown, as in release 0.5.0.
   */
  readonly endings?: readonly Ending[];
}

interface Revivable extends History {
  /** A lost commit had deleted the object. Only the reader sets it. */
  readonly lostDeletion?: DeletionEntry;
}

export interface ProjectEntry extends Revivable {
  readonly type: "project";
  readonly project: ProjectName;
  readonly kind: "ordinary" | "proxy-cache" | "virtual";
  readonly hasLocalName?: boolean;
  /** The proxy cache serves images that its upstream has deleted, so it may have their only copy. */
  readonly keepsDeleted?: boolean;
  /** Who could pull. It is only ever used to restrict a project of older metadata. */
  readonly visibility?: Visibility;
  /** When a user last made it more open, or 0. Absent up to release 0.6.0. */
  readonly openedMs?: number;
  readonly createdMs: number;
}

/** The blob may since have been collected as garbage. */
export interface BlobEntry {
  readonly type: "blob";
  readonly digest: Digest;
  readonly location: string;
  readonly bytes: number;
  /** Where earlier branches have the blob. Only the reader sets it. */
  readonly otherLocations?: readonly string[];
}

export interface LabelEntry extends Revivable {
  readonly type: "label";
  readonly id: number;
  readonly name: string;
  readonly description: string;
  readonly color: string;
  /** Null for a global label. */
  readonly project: ProjectName | null;
  readonly createdMs: number;
  readonly updatedMs: number;
}

/** The last change of a kind of rule, account or setting. The journal never has their content. */
export interface RuleEntry {
  readonly type: "rule";
  /** `unknown` stands for events that the journal has missed. */
  readonly rule: AuditResourceType | "unknown";
  readonly changedMs: number;
  /** The number of its event, unless that was still in the outbox. */
  readonly seq?: number;
}

export interface RepositoryEntry extends Revivable {
  readonly type: "repository";
  readonly repository: RepositoryName;
  readonly createdMs: number;
}

export interface ManifestEntry extends Revivable {
  readonly type: "manifest";
  readonly repository: RepositoryName;
  readonly digest: Digest;
  readonly mediaType: string;
  readonly bytes: number;
  readonly pushedMs: number;
  /** `latin1` has one character for each byte. A large manifest is in the blob store. */
  readonly content: { readonly latin1: string } | { readonly location: string };
  /** The foreign layers, and the blobs of an index, that the repository has. */
  readonly optionalBlobs?: readonly Digest[];
  /** Set for an eStargz copy. `isPushed` means that a user has also pushed it. */
  readonly copyOf?: { readonly original: Digest; readonly isPushed: boolean };
  /** The IDs of its labels, of which some may have been deleted. Absent if they are unknown. */
  readonly labels?: readonly number[];
}

export interface TagEntry extends Revivable {
  readonly type: "tag";
  readonly repository: RepositoryName;
  readonly tag: Tag;
  readonly digest: Digest;
  readonly pushedMs: number;
  readonly tagVersion: number;
  readonly isReplicated?: boolean;
}

/** The manifests and tags of a deleted repository or project each have a deletion of their own. */
export interface DeletionEntry extends History {
  readonly type: "deletion";
  readonly of: Subject;
  /** The time of its event, or else when the journal noticed it. */
  readonly deletedMs: number;
  /** The version of a tag's tombstone, if it is known. */
  readonly tagVersion?: number;
  /** A user has purged the manifest, at `deletedMs`. `endings` shows in which project. */
  readonly isPermanent?: boolean;
  /** The tag went with the purge of this manifest. */
  readonly purgedWith?: Digest;
}

export type LiveEntry =
  ProjectEntry | BlobEntry | LabelEntry | RepositoryEntry | ManifestEntry | TagEntry;
export type JournalEntry = LiveEntry | DeletionEntry | RuleEntry;

/** An object with an unreadable record keeps its earlier entry. */
export type StoredEntry = JournalEntry | { readonly type: "unreadable"; readonly of: Subject };

export interface Row {
  /** The number of the run that first held the row. */
  readonly run: number;
  readonly entry: StoredEntry;
}

/** A complete pass over the metadata store. */
export interface Fill {
  readonly run: number;
  readonly startedMs: number;
  /**
   * The fill listed the labels, and the branch has missed no change of a label, rule or purge since.
   * Release 0.5.0 records none of these.
   */
  readonly hasLabels?: boolean;
}

/** Like labels, rules have keys among those of blobs, because that is how they are stored (format.ts). */
export function keyOf(entry: Subject | StoredEntry): string {
  if (entry.type === "rule") return `2 ~rule ${entry.rule}`;
  return "of" in entry ? keyOf(entry.of) : subjectKey(entry);
}

export function subjectOf(entry: LiveEntry): Subject {
  if (entry.type === "project") return { type: "project", project: entry.project };
  if (entry.type === "blob") return { type: "blob", digest: entry.digest };
  if (entry.type === "label") return { type: "label", id: entry.id };
  const { type, repository } = entry;
  if (type === "manifest") return { type, repository, digest: entry.digest };
  return type === "tag" ? { type, repository, tag: entry.tag } : { type, repository };
}

/** Returns the object that an entry is about, also for its deletion. */
export function objectOf(entry: StoredEntry): Subject | LiveEntry | RuleEntry {
  return "of" in entry ? entry.of : entry;
}

export function projectIn(subject: Subject | LabelEntry): ProjectName | null {
  if ("project" in subject) return subject.project;
  return "repository" in subject ? projectOf(subject.repository) : null;
}

/** Returns the `keyOf` of the object, of its project and of its repository. */
export function scopesOf(subject: Subject | LabelEntry): string[] {
  const project = projectIn(subject);
  const scopes: Subject[] = project === null ? [subject] : [subject, { type: "project", project }];
  if ("repository" in subject) scopes.push({ type: "repository", repository: subject.repository });
  return scopes.map(keyOf);
}

/** Names an object for the operator. */
export function nameOf(of: Subject | RuleEntry): string {
  if (of.type === "rule") return `the kind "${of.rule}"`;
  if (of.type === "label") return `the label ${of.id}`;
  if (of.type === "blob") return of.digest;
  if (of.type === "project") return of.project;
  if (of.type === "repository") return of.repository;
  return of.type === "tag" ? `${of.repository}:${of.tag}` : `${of.repository}@${of.digest}`;
}

/** Returns the deletion that applies to the object, also if the metadata store has lost it. */
export function deletionOf(entry: StoredEntry): DeletionEntry | null {
  if (entry.type === "deletion") return entry;
  return "lostDeletion" in entry ? (entry.lostDeletion ?? null) : null;
}

/** Returns true if a user has purged the manifest in any project. Such an entry never expires. */
export function hasPurge(entry: StoredEntry): boolean {
  const deletion = deletionOf(entry);
  return deletion !== null && (deletion.endings ?? [deletion]).some((it) => it.isPermanent);
}

/** Adds the endings of the projects that the entry has none for. */
export function withEndings<Entry extends History>(entry: Entry, earlier: History): Entry {
  const { endings: own = [] } = entry;
  const others = (earlier.endings ?? []).filter(
    ({ id, createdMs }) => !own.some((it) => it.id === id && it.createdMs === createdMs),
  );
  return others.length === 0
    ? entry
    : { ...entry, endings: [...others, ...own].slice(-endingsMax) };
}

/** Returns when the object was last created, pushed or restored, or 0 if that is unknown. */
export function madeMs(entry: StoredEntry): number {
  return Math.max(
    "createdMs" in entry ? entry.createdMs : 0,
    "pushedMs" in entry ? entry.pushedMs : 0,
    "arrivedMs" in entry ? (entry.arrivedMs ?? 0) : 0,
  );
}

/**
 * Returns true if a deletion came after a creation. A time beyond `futureMs` is from a wrong clock, and
 * does not show that it follows a right one, so the object then stays.
 */
export function isDeletedAfter(deletedMs: number, createdMs: number, futureMs: number): boolean {
  return (
    deletedMs >= createdMs && (deletedMs <= futureMs || createdMs > futureMs || createdMs === 0)
  );
}

export function hasHistory(
  entry: StoredEntry,
): entry is Exclude<JournalEntry, BlobEntry | RuleEntry> {
  return entry.type !== "blob" && entry.type !== "rule" && entry.type !== "unreadable";
}

/** Adds the times of a history to the entry's own. The later of two times counts. */
export function withHistory<Entry extends History>(entry: Entry, other: History): Entry {
  const arrivedMs = Math.max(entry.arrivedMs ?? 0, other.arrivedMs ?? 0);
  const removedMs = Math.max(entry.removedMs ?? 0, other.removedMs ?? 0);
  const labelledMs = { ...entry.labelledMs };
  for (const [id, timeMs] of Object.entries(other.labelledMs ?? {})) {
    labelledMs[Number(id)] = Math.max(timeMs, labelledMs[Number(id)] ?? 0);
  }
  return {
    ...entry,
    ...(arrivedMs > 0 && { arrivedMs }),
    ...(removedMs > 0 && { removedMs }),
    ...(other.labelledMs && { labelledMs }),
  };
}
