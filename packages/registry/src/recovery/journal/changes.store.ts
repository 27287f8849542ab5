// Finds the objects that have changed. An event only names an object: its entry comes from its
// current records, so handling an event twice or out of order does no harm.

import type { Key, Reader } from "@sampan/kv/txn";
import {
  findCursor,
  listPublicProjects,
  loggedEvents,
  type OutboxEvent,
  oneSnapshot,
  outboxRows,
  projectOf,
  type Read,
  readable,
  readEntry,
  readHead,
  scanPages,
  unlessUnreadable,
} from "../../base/index.ts";
import {
  journalNotes,
  manifestOutlines,
  type Note,
  referenceRows,
  type Subject,
} from "../../content/index.ts";
import {
  hasHistory,
  keyOf,
  type RuleEntry,
  type StoredEntry,
  withEndings,
  withHistory,
} from "./entries.core.ts";
import {
  type Change,
  changesAnonymousAccess,
  changesIn,
  isJournaled,
  isPurgeByUser,
  lacksLabelId,
  ruleChangedBy,
} from "./events.store.ts";
import { pageSubjects, readEntries } from "./records.store.ts";
import type { JournalState } from "./state.core.ts";
import { journalCursor } from "./state.store.ts";

/** The limits of one run. The rest follows at once in another. */
const eventsMax = 5_000;
const notesMax = 1_000;
const paged = { limit: 500 };

/** All changes of one object. */
interface Changed extends Change {
  /** The time of its last event. After lost commits, old events are read again. */
  readonly lastMs?: number;
}

export interface Changes {
  /** By `keyOf`. */
  readonly objects: ReadonlyMap<string, Changed>;
  readonly rules: readonly RuleEntry[];
  /** No change that was committed until this timestamp is left for a later run. Null if one is. */
  readonly coveredTs: string | null;
  readonly notes: readonly Key[];
  /** The last event that was read. */
  readonly seq: number;
  readonly deletions: number;
  /** Events were purged, are unreadable or do not name their object. */
  readonly hasGap: boolean;
  /** A user has purged content, so its manifests must leave the files too. */
  readonly hasPurge: boolean;
  readonly hasMore: boolean;
}

/** Collects changes in the order in which they happened. */
class Collector {
  readonly objects = new Map<string, Changed>();
  readonly rules = new Map<string, RuleEntry>();
  hasAccessChanged = false;
  hasUnnamed = false;

  add(change: Change, atMs?: number): void {
    const key = keyOf(change.subject);
    const known = this.objects.get(key);
    const { endings: _, ...times } = known?.history ?? {};
    const { endings } = change.ending ?? {};
    this.objects.set(key, {
      ...known,
      ...change,
      history: withEndings(
        { ...withHistory(times, change.history ?? {}), ...(endings && { endings }) },
        known?.history ?? {},
      ),
      ...(atMs !== undefined && { lastMs: Math.max(atMs, known?.lastMs ?? 0) }),
    });
  }

  addEvent(event: OutboxEvent & { readonly seq?: number }): void {
    const { occurredMs, seq } = event;
    this.hasAccessChanged ||= changesAnonymousAccess(event);
    this.hasUnnamed ||= lacksLabelId(event);
    for (const change of changesIn(event)) this.addWithRepository(change, occurredMs);
    if (event.type === "project.deleted") {
      // A rebuild must see the deletion even if another project has taken the name.
      const subject = { type: "project", project: event.project } as const;
      this.add({ subject, history: { removedMs: occurredMs } });
    }
    const rule = ruleChangedBy(event);
    if (rule !== null) this.addRule(rule, occurredMs, seq);
  }

  addRule(rule: RuleEntry["rule"], changedMs: number, seq: number | undefined): void {
    this.rules.set(rule, { type: "rule", rule, changedMs, ...(seq !== undefined && { seq }) });
  }

  async addNote(read: Read, note: Note, atMs: number): Promise<void> {
    const { labelId, purgedMs, endings, ...subject } = note;
    const known = this.objects.get(keyOf(subject));
    if (labelId !== undefined) {
      this.add({ subject: { type: "label", id: labelId }, history: { arrivedMs: atMs } }, atMs);
    } else if (purgedMs === undefined) {
      for await (const each of withManifests(read, subject)) this.add({ subject: each });
    } else if (known === undefined || purgedMs >= (known.lastMs ?? 0)) {
      this.add({ subject, ending: { isPermanent: true, ...(endings && { endings }) } }, purgedMs);
    } else if (endings !== undefined) {
      // What has happened since may have been in another project of the same name. In the purge's own
      // project, it replaces an earlier deletion into the recycle bin, but not a later one.
      const { endings: all = [], ...times } = known.history ?? {};
      const later = all.filter(({ deletedMs }) => deletedMs > purgedMs);
      const sincePurge = withEndings({ ...times, endings: later }, { endings });
      const history = withEndings(sincePurge, { endings: all });
      this.objects.set(keyOf(subject), { ...known, history });
    }
  }

  /**
   * A manifest's repository is described with it. If that is absent, it needs a time too, but not that of
   * a purge: the repository may have been deleted long before.
   */
  private addWithRepository(change: Change, atMs: number): void {
    const { subject } = change;
    this.add(change, atMs);
    if (subject.type !== "manifest" || change.ending?.isPermanent) return;
    this.add({ subject: { type: "repository", repository: subject.repository } }, atMs);
  }
}

export interface ChangeQuery {
  readonly state: JournalState;
  /** Includes the events that no sequencer has moved into the log. */
  readonly withOutbox: boolean;
  readonly nowMs: number;
}

export async function findChanges(read: Read, query: ChangeQuery): Promise<Changes> {
  const { state, withOutbox, nowMs } = query;
  const found = new Collector();
  // One snapshot shows every change that is committed, whether in the log, the outbox or a note.
  const { cursor, head, notes, outbox, startTs } = await read((reader) =>
    readWaiting(reader, withOutbox ? eventsMax : paged.limit),
  );
  const noted = notes.flatMap(({ key, value }) => {
    const note = readable(value, journalNotes.decode);
    return note === null ? [] : { note, atMs: Number(journalNotes.idOf(key).startTs >> 18n) };
  });

  // The events that release 0.5.0 has passed are read again, for their labels, rules and purges.
  const passed = Math.min(cursor ?? head.seq, head.seq);
  const after = Math.min(passed, state.fullSeq ?? passed);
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
      found.addEvent(event);
      if (events >= eventsMax) seq = event.seq;
    }
    if (events >= eventsMax) break;
  }
  if (withOutbox) for (const event of outbox.events) found.addEvent(event);
  // A noted purge follows the events of the deletion into the recycle bin.
  for (const { note, atMs } of noted) await found.addNote(read, note, atMs);
  if (found.hasAccessChanged) {
    for (const project of await read(listPublicProjects))
      found.add({ subject: { type: "project", project } });
  }
  const hasMissed = events < seq - after || passed !== cursor || state.fullSeq === undefined;
  // A new branch always has a gap, where the numbers of the lost events were skipped.
  if (hasMissed && state.fill !== null) found.addRule("unknown", nowMs, seq);
  const hasGap = hasMissed || found.hasUnnamed || noted.length < notes.length;
  const hasMore = seq < head.seq || notes.length === notesMax;
  const isOutboxDone = outbox.isWhole && (withOutbox || !outbox.events.some(isJournaled));
  return {
    objects: found.objects,
    rules: [...found.rules.values()],
    coveredTs: isOutboxDone && !hasMore ? String(startTs) : null,
    notes: notes.map(({ key }) => key),
    seq,
    deletions,
    hasGap,
    hasPurge,
    hasMore,
  };
}

async function readWaiting(reader: Reader, outboxMax: number) {
  const [cursor, head, notes, outbox] = await Promise.all([
    findCursor(reader, journalCursor),
    readHead(reader),
    reader.scan(journalNotes.range(), { limit: notesMax }),
    readOutbox(reader, outboxMax),
  ]);
  return { cursor, head, notes, outbox, startTs: reader.startTs };
}

async function readOutbox(reader: Reader, eventsMax: number) {
  const events: OutboxEvent[] = [];
  const options = { ...paged, mayBeSlow: true };
  for await (const page of scanPages(oneSnapshot(reader), outboxRows.range(), options)) {
    events.push(...page.flatMap(({ value }) => readable(value, outboxRows.decode) ?? []));
    if (events.length >= eventsMax) return { events, isWhole: false };
  }
  return { events, isWhole: true };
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
  { objects, rules }: Changes,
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
  function dated(entry: StoredEntry): StoredEntry {
    if (!hasHistory(entry)) return entry;
    const { history = {}, ending, lastMs } = objects.get(keyOf(entry)) ?? {};
    if (entry.type !== "deletion") return withEndings(withHistory(entry, history), history);
    const ended = withHistory(
      { ...entry, ...ending, deletedMs: lastMs ?? entry.deletedMs },
      history,
    );
    // Without the event of the last deletion, any project may have had the manifest again.
    return ended.endings === undefined ? ended : withEndings(ended, history);
  }
  const sorted = () => [...found.keys()].sort().flatMap((key) => found.get(key) ?? []);

  for (const { subject } of objects.values()) add(subject);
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
    const digests = page.map(({ digest }) => digest);
    const outlines = await read((reader) => manifestOutlines.readable.getMany(reader, digests));
    for (const [index, { repository }] of page.entries()) {
      const { blobs = [], optionalBlobs = [], children = [] } = outlines[index] ?? {};
      for (const digest of [...blobs, ...optionalBlobs]) add({ type: "blob", digest });
      for (const digest of children) add({ type: "manifest", repository, digest });
    }
  }
  const others = sorted().filter(({ type }) => type !== "tag");
  const waiting = rules.toSorted((a, b) => (a.rule < b.rule ? -1 : 1));
  for await (const entry of readEntries(read, others, nowMs)) {
    if (waiting[0] !== undefined && keyOf(waiting[0]) < keyOf(entry)) yield* waiting.splice(0);
    // A foreign layer, or a child of a sparse index, is absent without having been deleted. So is the
    // repository or project of a purged manifest, whose deletion must not get a later time.
    const isContainer = "of" in entry && ["project", "repository"].includes(entry.of.type);
    const isChanged = isContainer
      ? objects.get(keyOf(entry))?.lastMs !== undefined
      : named.has(keyOf(entry));
    if (entry.type !== "deletion" || isChanged) yield dated(entry);
  }
  yield* waiting;
  yield* tags;
}
