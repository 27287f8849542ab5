// The steps of a restore plan. A plan is not stored: it is the difference between one snapshot and the
// wanted state, so a job that starts again finds just what is left.

import type { Reader } from "@sampan/kv/txn";
import type { Digest, RepositoryName, Tag } from "@sampan/oci/model";
import {
  type ApiRestoreStep,
  type Cause,
  type Project,
  restoreItemsMax,
} from "../../../base/index.ts";
import {
  entryTagsOf,
  findAnyTag,
  type ManifestOf,
  manifestLinks,
  readImmutableTags,
  repositoryOf,
  type TrashEntry,
} from "../../../content/index.ts";
import { findSource } from "../restore/entry-writes.store.ts";
import type {
  Restoration,
  Restored,
  RestoreFailure,
  TagRestore,
} from "../restore/restoration.store.ts";

/** A checked request. Without `execution` and `atMs`, it selects deleted repositories. */
export interface Selection {
  /** Null selects all projects, for an execution. */
  readonly projectId: number | null;
  /** One repository, without its project. */
  readonly path?: string | undefined;
  readonly execution?: Cause | undefined;
  readonly atMs?: number | undefined;
  readonly overwrite: boolean;
  /** True if the requester may delete artifacts. It is absent in the jobs of release 0.3.0. */
  readonly mayDelete?: boolean;
  /** The time of the confirmed plan, or else of the request. What is pushed or deleted later stays so. */
  readonly askedMs: number;
}

export interface Step extends ManifestOf, Omit<Restored, "isRevived"> {
  readonly action: ApiRestoreStep["action"];
  readonly project: Project;
  readonly problem?: RestoreFailure | undefined;
  readonly warnings?: readonly string[];
  /** How a `restore` or `tag` step is done. One without it only reports a conflict. */
  readonly how?: Omit<Restoration, keyof Target>;
  /** A removal is done only while its repository still has this. */
  readonly survivor?: Survivor | undefined;
  /** Whether the artifact of a `delete` step, or one of its children, has to stay. */
  readonly isKept?: (reader: Reader, of: ManifestOf) => Promise<boolean>;
}

/** An artifact that can be pulled after a restore to a time, by this tag if it has one. */
export interface Survivor {
  readonly digest: Digest;
  readonly tag?: Tag | undefined;
}

/** Returns null unless the step restores something, and has no problem. */
export function restorationOf(step: Step): Restoration | null {
  const { project, repository, digest, how, problem } = step;
  return how === undefined || problem !== undefined
    ? null
    : { project, repository, digest, ...how };
}

export const isRemoval = ({ action }: Step): boolean => action === "untag" || action === "delete";

/** A restore to a time has always needed the permission to delete. */
export const mayDeleteFor = ({ mayDelete, atMs }: Selection): boolean =>
  mayDelete ?? atMs !== undefined;

export type Target = Pick<Step, "project" | "repository" | "digest">;

export function stepOf(action: Step["action"], target: Target, tags: Tag[] = []): Step {
  return { ...target, action, tags, tagCount: tags.length, conflicts: [], conflictCount: 0 };
}

export function conflictStep(target: Target, tag: Tag, digest: Digest): Step {
  return { ...stepOf("tag", target), conflicts: [{ tag, digest }], conflictCount: 1 };
}

export function overwriteWarning({ repository }: Target, tag: Tag, digest: Digest): string {
  return `The restore overwrites ${repository}:${tag}, which pointed at ${digest}.`;
}

export async function isPresent(
  reader: Reader,
  { repository, digest }: ManifestOf,
): Promise<boolean> {
  return manifestLinks.has(reader, { repository, digest });
}

export function readTag(reader: Reader, repository: RepositoryName, tag: Tag) {
  return findAnyTag(reader, { repository, tag });
}

export async function immutability(
  reader: Reader,
  repository: RepositoryName,
  tag: Tag,
): Promise<Step["problem"]> {
  const isImmutable = (await readImmutableTags(reader, repository)).has(tag);
  return isImmutable ? { code: "tag-immutable", tag } : undefined;
}

/** Restores an entry with all its tags. */
export async function entryStep(
  reader: Reader,
  project: Project,
  entry: TrashEntry,
  overwrite: boolean,
): Promise<Step> {
  const target = { project, repository: repositoryOf(project, entry), digest: entry.digest };
  const step = stepOf((await isPresent(reader, target)) ? "tag" : "restore", target);
  let problem: Step["problem"];
  const warnings: string[] = [];
  for await (const { tag } of entry.tagCount === 0
    ? []
    : entryTagsOf(reader, entry, entry.digest)) {
    const { digest } = (await readTag(reader, target.repository, tag)) ?? entry;
    const isTaken = digest !== entry.digest;
    if (isTaken && overwrite) problem ??= await immutability(reader, target.repository, tag);
    if (isTaken && overwrite && warnings.length < restoreItemsMax)
      warnings.push(overwriteWarning(target, tag, digest));
    if (isTaken && !overwrite) {
      if (step.conflictCount++ < restoreItemsMax) step.conflicts.push({ tag, digest });
    } else if (step.tagCount++ < restoreItemsMax) step.tags.push(tag);
  }
  return { ...step, problem, warnings, how: { entryId: entry.id, overwrite } };
}

/** Points one tag at an artifact of the repository or the recycle bin. */
export async function tagStep(reader: Reader, target: Target, tag: TagRestore): Promise<Step> {
  const isLive = await isPresent(reader, target);
  const step = { ...stepOf(isLive ? "tag" : "restore", target, [tag.tag]), how: { tags: [tag] } };
  if (!isLive && (await findSource(reader, target)) === null)
    return { ...step, problem: { code: "artifact-gone" } };
  if (tag.expected === null) return step;
  return { ...step, problem: await immutability(reader, target.repository, tag.tag) };
}

/** Yields the items of all pages. */
export async function* allOf<Item>(
  list: (page: {
    after: string | null;
    limit: number;
  }) => Promise<{ items: readonly Item[]; next: string | null }>,
): AsyncGenerator<Item> {
  let after: string | null = null;
  do {
    const page = await list({ after, limit: 500 });
    yield* page.items;
    after = page.next;
  } while (after !== null);
}
