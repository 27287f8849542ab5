// Finds the objects that have changed. An event only names an object: its entry comes from its
// current records, so handling an event twice or out of order does no harm.

import type { Key } from "@sampan/kv/txn";
import { manifestOutlines } from "../../content/manifests/content-records.ts";
import { copyChangeIn } from "../../content/manifests/copy-events.ts";
import { referenceRows } from "../../content/references.ts";
import { projectOf } from "../../core/project-name.ts";
import { findCursor } from "../../events/cursors.ts";
import type { OutboxEvent } from "../../events/event.ts";
import { readEntry, readHead } from "../../events/log.ts";
import { loggedEvents, outboxRows } from "../../events/tables.ts";
import { readable, unlessUnreadable } from "../../meta/record-bytes.ts";
import { scanPages } from "../../meta/scan-pages.ts";
import type { Read } from "../../meta/snapshot.ts";
import { listPublicProjects } from "../projects/projects.store.ts";
import { keyOf, type StoredEntry, type Subject } from "./entries.core.ts";
import { pageSubjects, readEntries } from "./records.store.ts";
import { journalCursor } from "./state.store.ts";
import { journalNotes } from "./tables.store.ts";

/** The limits of one run. The rest follows at once in another. */
const eventsMax = 5_000;
const notesMax = 1_000;
const paged = { limit: 500 };

export interface Changes {
  readonly subjects: readonly Subject[];
  /** The time of each subject's last event, by `keyOf`. After lost commits, old events are read again. */
  readonly times: ReadonlyMap<string, number>;
  readonly notes: readonly Key[];
  /** The last event that was read. */
  readonly seq: number;
  readonly deletions: number;
  /** Events were purged or are unreadable. */
  readonly hasGap: boolean;
  /** A user has purged content, so its manifests must leave the files too. */
  readonly hasPurge: boolean;
  readonly hasMore: boolean;
}

/** `withOutbox` includes the events that no sequencer has moved into the log. */
export async function findChanges(read: Read, withOutbox: boolean): Promise<Changes> {
  const subjects: Subject[] = [];
  const times = new Map<string, number>();
  let hasAccessChanged = false;
  function add(event: OutboxEvent): void {
    hasAccessChanged ||= changesAnonymousAccess(event);
    for (const subject of subjectsOf(event)) {
      subjects.push(subject);
      const keys = [keyOf(subject)];
      if (subject.type === "manifest") keys.push(keyOf({ ...subject, type: "repository" }));
      for (const key of keys) times.set(key, Math.max(event.occurredMs, times.get(key) ?? 0));
    }
  }
  if (withOutbox) for (const event of await readOutbox(read)) add(event);
  const [cursor, head, notes] = await read((reader) =>
    Promise.all([
      findCursor(reader, journalCursor),
      readHead(reader),
      reader.scan(journalNotes.range(), { limit: notesMax }),
    ]),
  );
  const after = Math.min(cursor ?? head.seq, head.seq);
  let { seq } = head;
  let events = 0;
  let deletions = 0;
  let hasPurge = false;
  const range = { start: loggedEvents.key(after + 1), end: loggedEvents.key(seq + 1) };
  for await (const page of seq > after ? scanPages(read, range, paged) : []) {
    for (const { key, value } of page) {
      const event = unlessUnreadable(() => readEntry(key, value));
      if (event === null) continue;
      events += 1;
      if (event.type.endsWith(".deleted")) deletions += 1;
      hasPurge ||= isPurgeByUser(event);
      add(event);
      if (events >= eventsMax) seq = event.seq;
    }
    if (events >= eventsMax) break;
  }
  if (hasAccessChanged) {
    for (const project of await read(listPublicProjects))
      subjects.push({ type: "project", project });
  }
  const noted = notes.flatMap(({ value }) => readable(value, journalNotes.decode) ?? []);
  for (const note of noted) {
    for await (const subject of withManifests(read, note)) subjects.push(subject);
  }
  const hasGap = events < seq - after || noted.length < notes.length || after !== cursor;
  const hasMore = seq < head.seq || notes.length === notesMax;
  return {
    subjects,
    times,
    notes: notes.map(({ key }) => key),
    seq,
    deletions,
    hasGap,
    hasPurge,
    hasMore,
  };
}

function changesAnonymousAccess(event: OutboxEvent): boolean {
  if (event.type !== "managed" || event.resource !== "configuration") return false;
  return event.name.split(",").includes("anonymous_access");
}

function isPurgeByUser(event: OutboxEvent): boolean {
  return (
    event.type === "managed" && event.operation === "purge" && event.actor !== "GARBAGE_COLLECTION"
  );
}

async function readOutbox(read: Read): Promise<OutboxEvent[]> {
  const events: OutboxEvent[] = [];
  for await (const page of scanPages(read, outboxRows.range(), { ...paged, mayBeSlow: true })) {
    events.push(...page.flatMap(({ value }) => readable(value, outboxRows.decode) ?? []));
    if (events.length >= eventsMax) break;
  }
  return events;
}

function subjectsOf(event: OutboxEvent): Subject[] {
  switch (event.type) {
    case "artifact.pushed":
    case "artifact.deleted": {
      const { repository, digest } = event;
      const tags = event.tags.map((tag): Subject => ({ type: "tag", repository, tag }));
      return [{ type: "manifest", repository, digest }, ...tags];
    }
    case "tag.deleted":
    case "tag.version-raised":
      return [{ type: "tag", repository: event.repository, tag: event.tag }];
    case "repository.deleted":
      return [{ type: "repository", repository: event.repository }];
    case "project.created":
    case "project.updated":
    case "project.deleted":
      return [{ type: "project", project: event.project }];
    default: {
      const change = copyChangeIn(event);
      if (change === null) return [];
      return [{ type: "manifest", repository: change.repository, digest: change.copy }];
    }
  }
}

async function* withManifests(read: Read, note: Subject): AsyncGenerator<Subject> {
  yield note;
  if (note.type !== "blob") return;
  for await (const page of scanPages(
    read,
    referenceRows.range({ digest: note.digest, kind: "content" }),
    paged,
  )) {
    for (const { key } of page) {
      const { repository, digest } = referenceRows.idOf(key);
      yield { type: "manifest", repository, digest };
    }
  }
}

/**
 * Yields the entries of the subjects and of all that they need, in key order. Tags are read first,
 * because one may have moved again, to a manifest whose event has not been read yet.
 */
export async function* describeChanges(
  read: Read,
  { subjects, times }: Changes,
  nowMs: number,
): AsyncGenerator<StoredEntry> {
  const found = new Map<string, Subject>();
  const manifests: (Subject & { readonly type: "manifest" })[] = [];
  function add(subject: Subject): void {
    const key = keyOf(subject);
    if (found.has(key)) return;
    found.set(key, subject);
    const project = subject.type === "repository" && projectOf(subject.repository);
    if (project) add({ type: "project", project });
    if (subject.type !== "manifest") return;
    manifests.push(subject);
    add({ type: "repository", repository: subject.repository });
  }
  const dated = (entry: StoredEntry): StoredEntry =>
    entry.type === "deletion" ? { ...entry, deletedMs: times.get(keyOf(entry)) ?? nowMs } : entry;
  const sorted = () => [...found.keys()].sort().flatMap((key) => found.get(key) ?? []);

  for (const subject of subjects) add(subject);
  const tagNames = sorted().filter(({ type }) => type === "tag");
  const tags: StoredEntry[] = [];
  for await (const tag of readEntries(read, tagNames, nowMs)) {
    tags.push(dated(tag));
    if (tag.type === "tag")
      add({ type: "manifest", repository: tag.repository, digest: tag.digest });
  }
  const named = new Set(found.keys());
  while (manifests.length > 0) {
    const page = manifests.splice(-pageSubjects);
    const keys = page.map(({ digest }) => manifestOutlines.key(digest));
    const outlines = await read((reader) => reader.getMany(keys));
    for (const [index, { repository }] of page.entries()) {
      const outline = readable(outlines[index], manifestOutlines.decode);
      const { blobs = [], optionalBlobs = [], children = [] } = outline ?? {};
      for (const digest of [...blobs, ...optionalBlobs]) add({ type: "blob", digest });
      for (const digest of children) add({ type: "manifest", repository, digest });
    }
  }
  const others = sorted().filter(({ type }) => type !== "tag");
  for await (const entry of readEntries(read, others, nowMs)) {
    // A foreign layer, or a child of a sparse index, is absent without having been deleted.
    if (entry.type !== "deletion" || named.has(keyOf(entry))) yield dated(entry);
  }
  yield* tags;
}
