// Limits the history of each tag by age and by count. The newest change beyond a limit stays as the start
// of the history, because its state may have lasted into the period that is retained.

import { type Clock, type Env, ok } from "@sampan/env";
import type { Key, Reader, Store, Transaction } from "@sampan/kv/txn";
import {
  Ages,
  findProjectById,
  isReadOnly,
  type Loop,
  loop,
  millisecondsOf,
  readable,
  runTransaction,
  trashPeriodMsMax,
  withSnapshot,
} from "../../base/index.ts";
import { readTrashPeriod } from "../trash/period/period.store.ts";
import {
  deleteChange,
  type StoredChange,
  tagChanges,
  tagSegments,
  truncateAt,
} from "./changes.store.ts";
import { beginHistory, raiseHorizon } from "./horizon.store.ts";

const dayMs = 86_400_000;
const delayMs = 15 * 60_000;

/** A change within the period of the project's recycle bin stays regardless of age and count. */
export const historyLimits = { ageMs: 90 * dayMs, changesPerTag: 1_000, changesPerStep: 500 };

type Expiry = typeof historyLimits & { readonly clock: Clock };

export function createExpiryLoop({ clock }: Env, store: Store): Loop {
  const startedMs = clock.now();
  const start = () => store.transact((transaction) => beginHistory(transaction, startedMs));
  async function run(signal: AbortSignal): Promise<void> {
    await start();
    await expireHistory(store, { ...historyLimits, clock }, signal);
  }
  return loop({
    name: "expiry of the tag history",
    effects: ["deletes-by-rule"],
    everyMs: dayMs,
    delayMs,
    start,
    run,
  });
}

/** The scan runs backwards, so it meets the newest change of each tag first. */
interface Position {
  readonly end: Key | null;
  readonly tag: string;
  /** The number of the tag's changes that stay. */
  readonly kept: number;
  /** The oldest change that stays, once the scan has reached it. */
  readonly start: StoredChange | null;
}

export async function expireHistory(
  store: Store,
  expiry: Expiry,
  signal: AbortSignal,
): Promise<void> {
  const ages = new Ages(expiry.clock);
  await withSnapshot(store, (reader) => ages.load(reader));
  let position: Position = { end: tagChanges.range().end, tag: "", kept: 0, start: null };
  while (position.end !== null && !signal.aborted && !(await isReadOnly(store))) {
    const step = await runTransaction<Position, never>(store, async (transaction) =>
      ok(await expirePage(transaction, expiry, position, ages)),
    );
    // A conflict means that another registry is doing the same work.
    if (!step.ok) return;
    position = step.value;
  }
  await ages.save(store);
}

async function expirePage(
  transaction: Transaction,
  { ageMs, changesPerTag, changesPerStep: limit }: Expiry,
  position: Position,
  ages: Ages,
): Promise<Position> {
  const range = { ...tagChanges.range(), end: position.end };
  const entries = await transaction.scan(range, { limit, reverse: true });
  const periods = new Map<number, number>();
  let { tag, kept, start } = position;
  // A deleted tag's last change goes after the others, which would otherwise describe a live tag.
  const finishTag = async () => {
    if (start === null || start.digest !== null || kept > 1) return;
    deleteChange(transaction, start);
    await raiseHorizon(transaction, start.projectId, start.atMs);
  };
  for (const { key, value } of entries) {
    const id = tagChanges.idOf(key);
    if (tagSegments(id) !== tag) {
      await finishTag();
      [tag, kept, start] = [tagSegments(id), 0, null];
    }
    const record = readable(value, tagChanges.decode);
    // An unreadable change stays until it is repaired, and so does the last change of its tag.
    if (record === null) {
      kept += 1;
      continue;
    }
    const change = { ...id, ...record };
    if (start !== null) {
      deleteChange(transaction, change);
      truncateAt(transaction, start);
      continue;
    }
    kept += 1;
    // The store's time protects a change from a registry whose clock was behind.
    const committedMs = millisecondsOf(change.startTs);
    const age = ages.ageOf(committedMs, Math.max(change.atMs, committedMs));
    if (age <= ageMs && kept < changesPerTag) continue;
    const { projectId } = change;
    const periodMs = periods.get(projectId) ?? (await trashPeriodOf(transaction, projectId));
    periods.set(projectId, periodMs);
    if (age <= periodMs) continue;
    start = change;
    if (change.previous !== null) truncateAt(transaction, change);
  }
  const end = entries[limit - 1]?.key ?? null;
  if (end === null) await finishTag();
  return { end, tag, kept, start };
}

/** A deleted project may have had the longest period. */
async function trashPeriodOf(reader: Reader, projectId: number): Promise<number> {
  const project = await findProjectById(reader, projectId);
  return project === null ? trashPeriodMsMax : (await readTrashPeriod(reader, project)).periodMs;
}
