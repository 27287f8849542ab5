// Lists the tags that a restore has to change. Each call reads one page, and may use a new snapshot.

import type { Key, Range, Reader } from "@sampan/kv/txn";
import type { Digest, RepositoryName, Tag } from "@sampan/oci/model";
import { decodeTag } from "../../content/manifests/manifest-records.ts";
import { findAnyTag } from "../../content/manifests/salvage.ts";
import type { Cause } from "../../core/cause.ts";
import { textSegment, u32Segment } from "../../meta/key-segments.ts";
import { bytes, tagKey, under } from "../../meta/keys.ts";
import { readable } from "../../meta/record-bytes.ts";
import { findProject, type Project } from "../projects/projects.store.ts";
import { pathOf } from "../trash/entries/keys.store.ts";
import {
  changesPrefix,
  decodeChange,
  executionPrefix,
  type ProjectTag,
  type StoredChange,
  tagSegments,
} from "./changes.store.ts";
import { completeSinceMs } from "./horizon.store.ts";
import { readChanges, stateAt, timelineOf } from "./timeline.store.ts";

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
  const path = scope.repository === null ? "" : textSegment(pathOf(scope.repository));
  const range = rangeOf(changesPrefix, u32Segment(project.id) + path, after);
  const entries = await reader.scan(range, { limit });
  const groups = groupByTag(entries.map(decodeChange));
  const cut = entries.length === limit ? groups.at(-1) : undefined;
  const nameOf = (tag: ProjectTag) => `${project.name}/${tag.path}` as RepositoryName;
  const isLive = (await findProject(reader, project.name))?.id === project.id;
  const keys = groups.map(([first]) => tagKey(nameOf(first), first.tag));
  const values = isLive ? await reader.getMany(keys) : [];
  const horizonMs = await completeSinceMs(reader, project.id);
  const items: TagAt[] = [];
  for (const [index, group] of groups.entries()) {
    const [first] = group;
    const value = values[index] ?? null;
    const name = { repository: nameOf(first), tag: first.tag };
    const record = value && (readable(value, decodeTag) ?? (await findAnyTag(reader, name)));
    const changes = group === cut ? readChanges(reader, first) : group.toReversed();
    const found = await stateAt(timelineOf(record, changes), { atMs, horizonMs });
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
  const prefix = executionPrefix(execution);
  const changesOf = async (rows: readonly { readonly key: Key }[]) => {
    const keys = rows.map(({ key }) =>
      Buffer.concat([bytes(changesPrefix), key.subarray(prefix.length)]),
    );
    const values = await reader.getMany(keys);
    return keys.flatMap((key, at) => (values[at] ? decodeChange({ key, value: values[at] }) : []));
  };
  const rows = await reader.scan(rangeOf(prefix, "", after), { limit });
  const groups = groupByTag(await changesOf(rows));
  const cut = rows.length === limit ? groups.at(-1) : undefined;
  if (cut !== undefined) {
    const range = under(prefix + tagSegments(cut[0]));
    cut.push(...(await changesOf(await reader.scan(range, { limit: 1, reverse: true }))));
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

/** Returns the keys of `scope` after the cursor's tag. A cursor from outside the scope is ignored. */
function rangeOf(prefix: string, scope: string, cursor: string | null): Range {
  const all = under(prefix + scope);
  const tag = Buffer.from(cursor ?? "", "hex").toString("latin1");
  if (tag === "" || !tag.startsWith(scope)) return all;
  return { start: under(prefix + tag).end ?? all.start, end: all.end };
}
