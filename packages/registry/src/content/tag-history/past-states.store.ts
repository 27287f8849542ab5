// Reads the states that a tag has had, newest first.

import type { Range, Reader } from "@sampan/kv/txn";
import type { Digest, RepositoryName } from "@sampan/oci/model";
import { oneSnapshot, scanPages, type TagHistoryEntry } from "../../base/index.ts";
import { tagRecords } from "../manifests/manifest-records.ts";
import { pathOf } from "../trash/entries/keys.store.ts";
import { decodeChange, type ProjectTag, type StoredChange, tagChanges } from "./changes.store.ts";

export interface PastState {
  readonly action: TagHistoryEntry["action"];
  /** Null while the tag was deleted. */
  readonly digest: Digest | null;
  readonly sinceMs: number;
  /** The tag's push time, which a replica takes from its source. */
  readonly pushedMs: number;
  /** Null if a release without a history wrote the tag. */
  readonly change: StoredChange | null;
}

export type PastStates = AsyncIterable<PastState>;

const changesPerScan = 256;

export function changesRange({ projectId, path, tag }: ProjectTag): Range {
  return tagChanges.range({ projectId, path, tag });
}

export async function* readChanges(
  reader: Reader,
  tag: ProjectTag,
): AsyncGenerator<StoredChange, undefined> {
  const options = { limit: changesPerScan, reverse: true };
  for await (const page of scanPages(oneSnapshot(reader), changesRange(tag), options)) {
    yield* page.map(decodeChange);
  }
}

/** A state that no change explains is taken from the tag's record, or from the change that ended it. */
export async function* statesOf(
  current: StoredChange["previous"],
  newestFirst: AsyncIterable<StoredChange> | Iterable<StoredChange>,
): PastStates {
  let record = current;
  for await (const change of newestFirst) {
    const { digest, atMs: sinceMs } = change;
    if (record !== null && record.digest !== digest) yield unrecorded(record);
    const pushedMs = record?.digest === digest ? record.pushedMs : sinceMs;
    yield { action: actionOf(change), digest, sinceMs, pushedMs, change };
    if (change.isTruncated) return;
    record = change.previous;
  }
  if (record !== null) yield unrecorded(record);
}

/** Returns the first `limit` states of a tag. */
export async function recentStates(
  reader: Reader,
  {
    projectId,
    repository,
    tag,
  }: Omit<ProjectTag, "path"> & { readonly repository: RepositoryName },
  limit: number,
): Promise<PastState[]> {
  const range = changesRange({ projectId, path: pathOf(repository), tag });
  const [record, changes] = await Promise.all([
    tagRecords.get(reader, { repository, tag }),
    reader.scan(range, { limit, reverse: true }),
  ]);
  const states = await Array.fromAsync(statesOf(record, changes.map(decodeChange)));
  return states.slice(0, limit);
}

function unrecorded({ digest, pushedMs }: NonNullable<StoredChange["previous"]>): PastState {
  return { action: "set", digest, sinceMs: pushedMs, pushedMs, change: null };
}

function actionOf({ digest, previous, isTruncated }: StoredChange): PastState["action"] {
  if (digest === null) return "deleted";
  if (isTruncated) return "set";
  return previous === null ? "created" : "moved";
}

export type StateAt =
  | { readonly type: "known"; readonly state: PastState }
  | { readonly type: "not-created" }
  | { readonly type: "unknown"; readonly knownSinceMs: number };

/** If clocks disagreed, the last change that is dated `atMs` or earlier counts. */
export async function stateAt(
  pastStates: PastStates,
  { atMs, horizonMs }: { readonly atMs: number; readonly horizonMs: number },
): Promise<StateAt> {
  let knownSinceMs = horizonMs;
  for await (const state of pastStates) {
    if (state.sinceMs <= atMs) return { type: "known", state };
    knownSinceMs = state.action === "created" ? Math.min(state.sinceMs, horizonMs) : state.sinceMs;
  }
  return atMs < knownSinceMs ? { type: "unknown", knownSinceMs } : { type: "not-created" };
}
