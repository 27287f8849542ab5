// Lists the tags that a restore has to change. Each call reads one page, and may use a new snapshot.

import type { Range, Reader, Timestamp } from "@sampan/kv/txn";
import type { Digest, RepositoryName, Tag } from "@sampan/oci/model";
import { type Cause, findProject, type Project, readable, under } from "../../base/index.ts";
import { tagRecords } from "../manifests/manifest-records.ts";
import { findAnyTag } from "../manifests/salvage.ts";
import { pathOf } from "../trash/entries/keys.store.ts";
import {
  decodeChange,
  executionChanges,
  executionOf,
  type ProjectTag,
  type StoredChange,
  tagChanges,
  tagSegments,
} from "./changes.store.ts";
import { completeSinceMs } from "./horizon.store.ts";
import { readChanges, stateAt, statesOf } from "./past-states.store.ts";

export interface PageRequest {
  /** The `next` of the previous page. */
  readonly after: string | null;
  /** The number of changes to read. */
  readonly limit: number;
}

/** A page may be empty although more follow. */
export interface TagPage<Item> {
  readonly items: Item[];
  readonly next: string | null;
}

export interface TagAt {
  readonly repository: RepositoryName;
  readonly tag: Tag;
  /** Null if the tag did not exist, and `unknown` if its history does not reach back that far. */
  readonly past: Digest | null | "unknown";
  /** The push time that the tag had then. */
  readonly pushedMs: number | null;
  readonly current: Digest | null;
  /** When the tag last changed in this registry. */
  readonly changedMs: number;
}

/**
 * Lists the tags of a project or a repository that were different at `atMs`. The project may have been
 * deleted. If `atMs` is before `completeSinceMs`, tags may be missing.
 */
export async function listTagsAt(
  reader: Reader,
  scope: {
    readonly project: Pick<Project, "id" | "name">;
    readonly repository: RepositoryName | null;
    readonly atMs: number;
  },
  { after, limit }: PageRequest,
): Promise<TagPage<TagAt>> {
  const { project, atMs } = scope;
  const path = scope.repository === null ? {} : { path: pathOf(scope.repository) };
  const range = rangeAfter(
    tagChanges.range({ projectId: project.id, ...path }),
    tagChanges.range(),
    after,
  );
  const entries = await reader.scan(range, { limit });
  const groups = groupByTag(entries.map(decodeChange));
  const cut = entries.length === limit ? groups.at(-1) : undefined;
  const nameOf = (tag: ProjectTag) => `${project.name}/${tag.path}` as RepositoryName;
  const isLive = (await findProject(reader, project.name))?.id === project.id;
  const keys = groups.map(([first]) =>
    tagRecords.key({ repository: nameOf(first), tag: first.tag }),
  );
  const values = isLive ? await reader.getMany(keys) : [];
  const horizonMs = await completeSinceMs(reader, project.id);
  const items: TagAt[] = [];
  for (const [index, group] of groups.entries()) {
    const [first] = group;
    const value = values[index] ?? null;
    const name = { repository: nameOf(first), tag: first.tag };
    const record =
      value && (readable(value, tagRecords.decode) ?? (await findAnyTag(reader, name)));
    const changes = group === cut ? readChanges(reader, first) : group.toReversed();
    const found = await stateAt(statesOf(record, changes), { atMs, horizonMs });
    const { digest = null, pushedMs = null } = found.type === "known" ? found.state : {};
    const past = found.type === "unknown" ? "unknown" : digest;
    const current = record?.digest ?? null;
    if (past === current) continue;
    const newest = group === cut ? (await readChanges(reader, first).next()).value : group.at(-1);
    const changedMs = (newest ?? first).atMs;
    items.push({ ...name, past, pushedMs, current, changedMs });
  }
  return { items, next: cursorAfter(cut) };
}

export interface ExecutionTag extends ProjectTag {
  /** The tag's digest and push time before the execution. */
  readonly previous: Digest;
  readonly pushedMs: number;
  /** The digest that the execution left, or null if it deleted the tag. */
  readonly digest: Digest | null;
}

/** Lists each tag that the execution deleted or overwrote, once, in the order of their projects. */
export async function listExecutionTags(
  reader: Reader,
  execution: Cause,
  { after, limit }: PageRequest,
): Promise<TagPage<ExecutionTag>> {
  const leading = executionOf(execution);
  const changesOf = async (ids: readonly (ProjectTag & { readonly startTs: Timestamp })[]) => {
    const records = await tagChanges.getMany(reader, ids);
    return ids.flatMap((id, at) => (records[at] ? { ...id, ...records[at] } : []));
  };
  const all = executionChanges.range(leading);
  const rows = await executionChanges.scanIds(reader, rangeAfter(all, all, after), { limit });
  const groups = groupByTag(await changesOf(rows));
  const cut = rows.length === limit ? groups.at(-1) : undefined;
  if (cut !== undefined) {
    const { projectId, path, tag } = cut[0];
    const range = executionChanges.range({ ...leading, projectId, path, tag });
    cut.push(
      ...(await changesOf(
        await executionChanges.scanIds(reader, range, { limit: 1, reverse: true }),
      )),
    );
  }
  const items = groups.flatMap(([first, ...later]) => {
    const { projectId, path, tag, previous } = first;
    const { digest } = later.at(-1) ?? first;
    if (previous === null || previous.digest === digest) return [];
    return { projectId, path, tag, previous: previous.digest, pushedMs: previous.pushedMs, digest };
  });
  return { items, next: cursorAfter(cut) };
}

/** The changes of one tag, oldest first. The last group of a full page may be cut short. */
type Group = [StoredChange, ...StoredChange[]];

function groupByTag(changes: readonly StoredChange[]): Group[] {
  const groups: Group[] = [];
  for (const change of changes) {
    const last = groups.at(-1);
    if (last !== undefined && tagSegments(last[0]) === tagSegments(change)) last.push(change);
    else groups.push([change]);
  }
  return groups;
}

function cursorAfter(cut: Group | undefined): string | null {
  return cut === undefined ? null : Buffer.from(tagSegments(cut[0]), "latin1").toString("hex");
}

/**
 * Returns the keys of `scope` after the cursor's tag. `tags` starts with what precedes the tag in a key. A
 * cursor from outside the scope is ignored.
 */
function rangeAfter(scope: Range, tags: Range, cursor: string | null): Range {
  const tag = Buffer.from(cursor ?? "", "hex");
  const key = Buffer.concat([tags.start, tag]);
  if (tag.length === 0 || !key.subarray(0, scope.start.length).equals(scope.start)) return scope;
  return { start: under(key.toString("latin1")).end ?? scope.start, end: scope.end };
}
