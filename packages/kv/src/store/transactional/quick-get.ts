// The fast path for a point get: two lookups, without a snapshot, an iterator or, usually, a
// promise. It reads the lock and then the newest write record. A commit between the two has a later
// timestamp than the read, and so is invisible to it:
//
// - In a two-phase commit, the client fetches commit_ts only after the lock is written.
// - A computed commit_ts is later than every read that has started, or else the read has waited for
//   the commit (read-times.ts).
//
// The write record may therefore also come from disk. After a `deleteRange`, a memory-only lookup
// is never conclusive.
// hot path

import { dataKey, PointGet } from "../../core/index.ts";
import type { EngineReader, EngineRow, Maybe } from "../../engine/engine.ts";
import type { Draft } from "../../proto/codec.ts";
import type { RequestOf, ResponseOf } from "../commands.ts";
import type { HeldLocks } from "./held-locks.ts";

type Found = Draft<ResponseOf<"get">> | null;

/**
 * Returns null if the slow path is needed, for example because of a lock. A promise of null may
 * mean that the lock had to be loaded from disk into memory, so the caller should retry.
 */
export function quickGet(
  { engine, locks }: { readonly engine: EngineReader; readonly locks: HeldLocks },
  request: RequestOf<"get">,
): Maybe<Found> {
  const { key, needCommitTs, version } = request;
  if (needCommitTs) return null;
  const name = dataKey(key);
  const lock = locks.mayHave(name) ? engine.get("lock", name, null) : null;
  if (lock !== null) return lock instanceof Promise ? lock.then(() => null) : null;
  const search = new PointGet(key, version, {});
  const newest = engine.first("write", search.range, null);
  if (newest instanceof Promise) return newest.then((late) => answerOf(engine, search, late));
  return answerOf(engine, search, newest);
}

function answerOf(engine: EngineReader, search: PointGet, newest: EngineRow | null): Maybe<Found> {
  if (newest === null || search.step(newest.value) === "none") return { notFound: true };
  const { row } = search;
  if (row === null) return null;
  const value = row.valueKey === null ? row.value : engine.get("default", row.valueKey, null);
  if (value instanceof Promise)
    return value.then((late) => (late === null ? null : { value: late }));
  return value === null ? null : { value };
}
