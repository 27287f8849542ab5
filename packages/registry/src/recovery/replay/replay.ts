// The replay of the journal (docs/development/recovery.md) repeats what lost commits had done to close access
// or withdraw content: after a failover, after the restore of a backup's metadata, and in a rebuild.
//
//   finding   blocks images, closes projects, and lists the purges; older manifests wait for it (gate.ts)
//   purging   deletes the listed manifests, which pulls no longer find
//
// The cut orders a purge after the store's own push, and the event log shows the pushes since, so a clock
// can only keep an image. Other deletions are repeated only on request (deletions.ts), because an
// administrator may have gone back in time to undo one.

import type { Env } from "@sampan/env";
import type { Reader, Store, Transaction } from "@sampan/kv/txn";
import { revalidateMs } from "../../access/index.ts";
import {
  eventsAfter,
  hasRows,
  loggedEvents,
  type OutboxEvent,
  outboxRows,
  readable,
  readConfiguration,
  scanPages,
  snapshotPerRead,
  withSnapshot,
} from "../../base/index.ts";
import {
  type Comparison,
  type Cut,
  comparisons,
  hasPurgesLeft,
  lostPurges,
  spare,
} from "../../content/index.ts";
import { hasPurge, objectOf, type Row, type StoredEntry } from "../journal/entries.core.ts";
import { installationOf } from "../journal/format.ts";
import { type ObjectRows, openJournal } from "../journal/reader.ts";
import type { Target } from "../target.store.ts";
import { closeAgain } from "./access.store.ts";
import { blockAgain } from "./block-files.ts";
import { type DeletionRequest, LostDeletions, type OnRepeated } from "./deletions.ts";
import { type ComparisonDeps, openLostRows, readPages } from "./lost-rows.ts";
import { advance, whileUnchanged } from "./progress.store.ts";
import { listHolders, purgeAgain } from "./purge.store.ts";
import { decidePurge } from "./purged-projects.store.ts";

const purgesTogether = 32;
const eventsTogether = 256;
/** The gates of all registries follow the listing's position. */
const progressEveryMs = 1_000;

const lostRestrictionActor = "LOST_RESTRICTION";

export interface ReplayOptions {
  readonly signal: AbortSignal;
  /** Set by a rebuild, which trusts the whole journal, and also purges in read-only mode. */
  readonly request?: DeletionRequest;
  /** Gets a line for the operator about each project, image or other object. */
  readonly onRepeated: OnRepeated;
}

/** Continues where the last call has stopped. */
export async function replay(
  env: Env,
  deps: ComparisonDeps,
  options: ReplayOptions,
): Promise<void> {
  const { store } = deps;
  const { request } = options;
  let comparison = await withSnapshot(store, (reader) => comparisons.get(reader, null));
  if (request?.target.isDryRun !== true && comparison !== null) {
    if (comparison.phase === "unasked")
      comparison = await advance(store, comparison, async () => ({ phase: "finding" }));
    if (comparison.phase === "finding") comparison = await find(env, deps, comparison, options);
    const mustWait = !request && (await withSnapshot(store, readConfiguration)).read_only;
    if (comparison.phase === "purging" && !mustWait)
      await purgeListed(env, store, comparison, options);
  }
  if (request === undefined) return;
  await blockAgain(env, deps, request.target.write, null);
  if (request.wasEmpty) return;
  // The store may be older than its cut shows, so this reads the whole journal and compares times.
  const deletions = new LostDeletions(env, store, { ...options, ...request });
  for await (const { objects } of readPages(await openJournal(deps.blobs.sideFiles))) {
    await closeProjects(env, request.target.write, objects, options);
    await deletions.add(objects);
  }
  await deletions.finish();
}

async function purgeListed(
  env: Env,
  store: Store,
  from: Comparison,
  { signal, onRepeated }: ReplayOptions,
): Promise<void> {
  for (let comparison = from; hasPurgesLeft(comparison);) {
    comparison = await dropPushedAgain(store, comparison);
    const page = await withSnapshot(store, (reader) =>
      lostPurges.scanIds(reader, lostPurges.range(), { limit: purgesTogether }),
    );
    for (const of of page) {
      signal.throwIfAborted();
      const row = await withSnapshot(store, (reader) => lostPurges.readable.get(reader, of));
      // With the time of the purge, these deletions hide nothing that happened after it from a rebuild.
      const nowMs = Math.min(env.clock.now(), row?.deletedMs ?? env.clock.now());
      if (!(await purgeAgain(store, of, nowMs))) continue;
      onRepeated("purged", `${of.repository}@${of.digest}`);
      env.log.warn("purged an image again, because the metadata store had lost its purge", {
        ...of,
      });
    }
    comparison = await advance(store, comparison, async (transaction) => {
      for (const of of page) lostPurges.delete(transaction, of);
      return page.length < purgesTogether ? { phase: "comparing", after: "" } : {};
    });
  }
}

async function find(
  env: Env,
  deps: ComparisonDeps,
  comparison: Comparison,
  options: ReplayOptions,
): Promise<Comparison> {
  const { signal, request } = options;
  const { cut } = comparison;
  const write: Write = (body) => whileUnchanged(deps.store, comparison, body);
  const trustsAll = request !== undefined || cut.branch === "";
  const hasBlocked = await blockAgain(
    env,
    deps,
    write,
    trustsAll ? null : installationOf(cut.branch),
  );
  if (hasBlocked && !request) await env.clock.sleep(revalidateMs);
  const lost = await openLostRows(deps, cut);
  // The branch of another store may be that of a staging copy, whose decisions mean nothing here.
  // Restored metadata has no cut, and so does not know which branches were its own.
  const areOwn = lost.journal.branches.map(
    ({ name }) => trustsAll || installationOf(name) === installationOf(cut.branch),
  );
  const isTrusted = (row: ObjectRows[number]) =>
    areOwn[row.branch] || !(isPurge(row) || isProject(row));
  let dueMs = env.clock.monotonic() + progressEveryMs;
  for await (const { objects, lastKey } of lost.pages(comparison.after)) {
    signal.throwIfAborted();
    const trusted = objects.map((rows) => rows.filter(isTrusted));
    const hasClosed = await closeProjects(env, write, trusted, options);
    // The gate stays closed until no registry has the old permissions in memory.
    if (hasClosed && !request) await env.clock.sleep(revalidateMs);
    const purged = trusted.filter((rows) => rows.some(isPurge)).map(entriesOf);
    if (purged.length === 0 && env.clock.monotonic() < dueMs) continue;
    dueMs = env.clock.monotonic() + progressEveryMs;
    const found = await withSnapshot(deps.store, (reader) =>
      Promise.all(purged.map((entries) => findPurge(reader, entries, cut))),
    );
    await advance(deps.store, comparison, async (transaction) => {
      for (const each of found) {
        if (each !== null) lostPurges.put(transaction, each.of, each.purge);
      }
      return { after: lastKey };
    });
  }
  if (lost.journal.faults().length > 0)
    env.log.warn("a file of the journal is lost, so a lost purge may be missed");
  await dropWaitingPushes(deps.store, comparison);
  const corrected = await dropPushedAgain(deps.store, comparison);
  return advance(deps.store, corrected, async () => ({ phase: "purging" }));
}

type Write = Target["write"];

const entriesOf = (rows: ObjectRows): StoredEntry[] => rows.map(({ entry }) => entry);
const isPurge = ({ entry }: Row): boolean => hasPurge(entry);
const isProject = ({ entry }: Row): boolean => objectOf(entry).type === "project";

/** Returns true if it has closed any. */
async function closeProjects(
  env: Env,
  write: Write,
  page: readonly ObjectRows[],
  { onRepeated }: ReplayOptions,
): Promise<boolean> {
  const projects = page.filter((rows) => rows.some(isProject)).map(entriesOf);
  if (projects.length === 0) return false;
  const by = { actor: lostRestrictionActor, nowMs: env.clock.now() };
  const lines = await write((to) => Promise.all(projects.map((it) => closeAgain(to, it, by))));
  for (const line of lines) if (line !== null) onRepeated("restricted", line);
  return lines.some((line) => line !== null);
}

/** Returns null unless the store has the purged manifest. */
async function findPurge(reader: Reader, entries: readonly StoredEntry[], cut: Cut) {
  const subject = entries.map(objectOf).find((it) => it.type === "manifest");
  if (subject === undefined) return null;
  const of = { repository: subject.repository, digest: subject.digest };
  const purge = decidePurge(entries, await listHolders(reader, of), cut);
  return purge && { of, purge };
}

/**
 * Takes the manifests that were pushed since the cut off the list. A push does that itself, unless it came
 * before the listing.
 */
async function dropPushedAgain(store: Store, from: Comparison): Promise<Comparison> {
  const options = { limit: eventsTogether };
  let comparison = from;
  if (!(await withSnapshot(store, (reader) => hasRows(reader, lostPurges.range())))) return from;
  for (let hasMore = true; hasMore;) {
    const { seq, cut } = comparison;
    comparison = await advance(store, comparison, async (transaction) => {
      const [waiting, logged] = await Promise.all([
        transaction.scan(outboxRows.range(), options),
        transaction.scan(eventsAfter(seq), options),
      ]);
      hasMore = logged.length === eventsTogether;
      for (const event of [
        ...waiting.map(({ value }) => readable(value, outboxRows.decode)),
        ...logged.map(({ value }) => readable(value, loggedEvents.decode)?.event),
      ]) {
        await dropIfPushed(transaction, event, cut);
      }
      const last = logged.at(-1);
      return last === undefined ? {} : { seq: loggedEvents.idOf(last.key) };
    });
  }
  return comparison;
}

/** Reads the whole outbox. An event that leaves it meanwhile is in the log, which is read afterwards. */
async function dropWaitingPushes(store: Store, comparison: Comparison): Promise<void> {
  const options = { limit: eventsTogether };
  for await (const page of scanPages(snapshotPerRead(store), outboxRows.range(), options)) {
    await whileUnchanged(store, comparison, async (transaction) => {
      for (const { value } of page)
        await dropIfPushed(transaction, readable(value, outboxRows.decode), comparison.cut);
    });
  }
}

/** A restore is no new push. */
async function dropIfPushed(
  transaction: Transaction,
  event: OutboxEvent | null | undefined,
  cut: Cut,
): Promise<void> {
  if (event?.type !== "artifact.pushed" || event.restored !== undefined) return;
  if (!cut.unsequencedMs.includes(event.occurredMs)) await spare(transaction, event);
}
