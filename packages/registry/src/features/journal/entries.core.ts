// What the journal says about each object, and which of two statements about one object counts.

import type { Digest, RepositoryName, Tag } from "@sampan/oci/model";
import type { ProjectName } from "../../core/project-name.ts";
import type { Visibility } from "../../schema/project-visibility.ts";

export interface ProjectEntry {
  readonly type: "project";
  readonly project: ProjectName;
  readonly kind: "ordinary" | "proxy-cache" | "virtual";
  readonly hasLocalName?: boolean;
  /** Who could pull. A rebuild uses it only to restrict a project of older metadata. */
  readonly visibility?: Visibility;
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

export interface RepositoryEntry {
  readonly type: "repository";
  readonly repository: RepositoryName;
  readonly createdMs: number;
}

interface Revivable {
  /** A lost commit had deleted the object. Only the reader sets it. */
  readonly wasDeleted?: boolean;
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

/** Identifies an object. */
export type Subject =
  | Pick<ProjectEntry, "type" | "project">
  | Pick<BlobEntry, "type" | "digest">
  | Pick<RepositoryEntry, "type" | "repository">
  | Pick<ManifestEntry, "type" | "repository" | "digest">
  | Pick<TagEntry, "type" | "repository" | "tag">;

/** The manifests and tags of a deleted repository or project each have a deletion of their own. */
export interface DeletionEntry {
  readonly type: "deletion";
  readonly of: Subject;
  /** The time of its event, or else when the journal noticed it. */
  readonly deletedMs: number;
  /** The version of a tag's tombstone, if it is known. */
  readonly tagVersion?: number;
}

export type LiveEntry = ProjectEntry | BlobEntry | RepositoryEntry | ManifestEntry | TagEntry;
export type JournalEntry = LiveEntry | DeletionEntry;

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
}

/** Within a type, keys sort like those of the metadata store. */
export function keyOf(entry: Subject | StoredEntry): string {
  switch (entry.type) {
    case "project":
      return `1 ${entry.project}`;
    case "blob":
      return `2 ${entry.digest}`;
    case "repository":
      return `3 ${entry.repository}`;
    case "manifest":
      return `4 ${entry.repository} ${entry.digest}`;
    case "tag":
      return `5 ${entry.repository} ${entry.tag}`;
    default:
      return keyOf(entry.of);
  }
}

/** Combines two rows of one object in one branch. */
export function newerRow(a: Row, b: Row): Row {
  const [older, newer] = a.run <= b.run ? [a, b] : [b, a];
  const { entry } = newer.entry.type === "unreadable" ? older : newer;
  return { run: newer.run, entry };
}

/** An object whose newest row is older than the last fill was deleted. A blob then has no row. */
export function afterFill(row: Row, fill: Fill | null): Row | null {
  const { entry } = row;
  if (fill === null || row.run >= fill.run || entry.type === "deletion") return row;
  if (entry.type === "blob" || entry.type === "unreadable") return null;
  const version = entry.type === "tag" && { tagVersion: entry.tagVersion + 1 };
  const of = subjectOf(entry);
  return { ...row, entry: { type: "deletion", of, deletedMs: fill.startedMs, ...version } };
}

function subjectOf(entry: Exclude<LiveEntry, BlobEntry>): Subject {
  if (entry.type === "project") return { type: "project", project: entry.project };
  const { type, repository } = entry;
  if (type === "manifest") return { type, repository, digest: entry.digest };
  return type === "tag" ? { type, repository, tag: entry.tag } : { type, repository };
}

/**
 * Combines the rows of one object in two branches. The later one counts, but it may have inherited
 * an object, a deletion or a location from before the lost commits.
 */
export function acrossBranches(earlier: Row, later: Row, futureMs: number): Row {
  const [was, is] = [earlier.entry, later.entry];
  if (is.type === "unreadable") return earlier;
  if (is.type === "deletion")
    return isDeletedAfter(is.deletedMs, madeMs(was), futureMs) ? later : earlier;
  if (was.type === "tag" && is.type === "tag" && was.tagVersion > is.tagVersion) return earlier;
  if (is.type === "tag" || is.type === "manifest") {
    const wasDeleted =
      was.type === "deletion"
        ? was.deletedMs >= is.pushedMs
        : "wasDeleted" in was && was.pushedMs === is.pushedMs;
    return wasDeleted ? { ...later, entry: { ...is, wasDeleted } } : later;
  }
  if (was.type !== "blob" || is.type !== "blob") return later;
  const known = [was.location, ...(was.otherLocations ?? [])];
  const otherLocations = known.filter((location) => location !== is.location);
  return otherLocations.length === 0 ? later : { ...later, entry: { ...is, otherLocations } };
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

function madeMs(entry: StoredEntry): number {
  if ("pushedMs" in entry) return entry.pushedMs;
  return "createdMs" in entry ? entry.createdMs : 0;
}
