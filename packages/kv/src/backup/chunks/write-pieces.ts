// Writes the pieces of a backup concurrently. Neighbouring pieces belong to one region and so to one
// leader, which is why they are taken from several regions in turn.

import type { BackupReader } from "@sampan/backup";
import { assert } from "@sampan/env";
import { Mutex, Semaphore } from "@sampan/env/async";
import type { RestorePlan } from "../restore-plan.ts";
import { type Content, type Piece, readPieces } from "./pieces.ts";

const piecesPerStore = 3;
const piecesMax = 24;
/** The most pieces that are reordered together. A resumed restore may write as many again. */
const groupPiecesMax = 1_024;

export interface PieceWork {
  readonly plan: RestorePlan;
  readonly stores: number;
  /** The keys that an earlier run has written. */
  readonly resumedKeys: number;
  write(content: Content): Promise<void>;
  /** Records that this many keys from the start of the backup are written. Calls do not overlap. */
  save(keys: number): Promise<void>;
  /** Receives the number of all written keys. */
  onWritten(keys: number): void;
}

interface Task {
  readonly load: Piece;
  /** The numbers of keys before the piece, and up to its end. */
  readonly from: number;
  readonly to: number;
}

/** After a failure, it waits for the writes in flight. */
export async function writePieces(
  reader: BackupReader,
  work: PieceWork,
  signal: AbortSignal,
): Promise<void> {
  const width = Math.min(piecesPerStore * Math.max(work.stores, 1), piecesMax);
  const slots = new Semaphore(width);
  const saving = new Mutex();
  const failures: unknown[] = [];
  /** The written pieces beyond `saved`, as their `to` by their `from`. */
  const ahead = new Map<number, number>();
  let saved = work.resumedKeys;
  let written = saved;

  async function save(): Promise<void> {
    if (!ahead.has(saved)) return;
    for (let to = ahead.get(saved); to !== undefined; to = ahead.get(saved)) {
      ahead.delete(saved);
      saved = to;
    }
    await work.save(saved);
  }

  async function run({ load, from, to }: Task): Promise<void> {
    await work.write(await load());
    ahead.set(from, to);
    await saving.run(save);
    written += to - from;
    work.onWritten(written);
  }

  try {
    for await (const task of orderTasks(reader, work, width)) {
      await slots.acquire(1, { signal });
      const running = failures.length === 0 ? run(task) : Promise.resolve();
      void running.catch((error: unknown) => failures.push(error)).finally(() => slots.release());
      if (failures.length > 0) break;
    }
  } finally {
    await slots.acquire(width);
  }
  if (failures.length > 0) throw failures[0];
  const { keys } = work.plan;
  assert(saved >= keys.transactional + keys.raw, "a restore has written all keys of its plan");
}

async function* orderTasks(
  reader: BackupReader,
  { plan, resumedKeys }: PieceWork,
  width: number,
): AsyncGenerator<Task> {
  // Pieces that are merged with a log are already in memory, so they cannot wait.
  const groupMax = reader.chunks === undefined ? 1 : groupPiecesMax;
  const regions: Task[][] = [];
  let [index, to, grouped] = [0, 0, 0];
  for await (const load of readPieces(reader)) {
    const piece = plan.pieces[index++];
    assert(piece !== undefined, "a backup has the same pieces each time that it is read");
    const from = Math.max(to, resumedKeys);
    to += piece.transactional + piece.raw - (plan.omitted ? piece[plan.omitted.mode] : 0);
    if (to <= from) continue;
    if (grouped === groupMax || (piece.startsRegion && regions.length === width)) {
      yield* inTurns(regions.splice(0));
      grouped = 0;
    }
    if (piece.startsRegion || regions.length === 0) regions.push([]);
    regions.at(-1)?.push({ load, from, to });
    grouped += 1;
  }
  yield* inTurns(regions);
}

function* inTurns(regions: Task[][]): Generator<Task> {
  while (regions.some(({ length }) => length > 0)) {
    for (const tasks of regions) yield* tasks.splice(0, 1);
  }
}
