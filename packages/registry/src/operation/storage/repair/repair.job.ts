// Walks the list of damaged content, and attempts each repair that is due. Every registry does so, because
// each may reach other sources. They work in random order, so they rarely fetch the same content.

import { Semaphore, unlessAborted } from "@sampan/env/async";
import { type Fail, isReadOnly, type Loop, loop, withSnapshot } from "../../../base/index.ts";
import {
  listDamaged,
  mayRepair,
  readStored,
  type StoredRecord,
  verifyStored,
} from "../../../content/index.ts";
import { attemptRepair, type RepairDeps, shuffled } from "./attempt.ts";
import { RepairRetries } from "./retries.core.ts";

const pollMs = 5_000;
const recordsPage = 256;
const repairsMax = 4;

export function createRepair(deps: RepairDeps): Loop {
  const { env, store } = deps;
  const { clock } = env;
  const attempts = env.metrics.counter("sampan_registry_repairs_total", {
    help: "Attempts to repair content, by source (backup, replication, upstream, derived or none).",
    labels: ["source"],
  });
  const retries = new RepairRetries();
  const slots = new Semaphore(repairsMax);
  let after: string | null = null;

  /** Returns false if the content is still damaged. */
  async function repair({ position }: StoredRecord, signal: AbortSignal): Promise<boolean> {
    const [record] = await withSnapshot(store, (reader) => readStored(reader, [position]));
    if (!record?.isDamaged) return true;
    if (await isReadOnly(store)) return false;
    // The file may be back, or its volume may be missing, and must then not be written to.
    const depth = retries.hasFailed(position) ? "size" : "digest";
    const fault = await unlessAborted(verifyStored(deps, record, depth), signal);
    if (fault === null || fault.isTransient === true) return fault === null;
    if (!(await withSnapshot(store, (reader) => mayRepair(reader, record)))) return false;
    const source = await attemptRepair(deps, record, signal);
    attempts.add(1, { source: source ?? "none" });
    return source !== null;
  }

  async function run(signal: AbortSignal, fail: Fail): Promise<void> {
    async function attempt(record: StoredRecord): Promise<void> {
      const isRepaired = !signal.aborted && (await repair(record, signal).catch(fail));
      retries.noteAttempt(record.position, isRepaired === true, clock.monotonic());
    }
    const page = await withSnapshot(store, (at) => listDamaged(at, { after, limit: recordsPage }));
    if (page.records.length > 0 && (await isReadOnly(store))) return;
    const due = page.records.filter((it) => retries.visit(it.position, clock.monotonic()));
    await Promise.all(shuffled(env, due).map((it) => slots.run(1, () => attempt(it))));
    after = page.next;
    if (after === null) retries.endRound(clock.monotonic());
  }

  // A round may fetch hundreds of large blobs.
  const roundMsMax = 24 * 3_600_000;
  return loop({
    name: "repair of content",
    effects: "none",
    everyMs: pollMs,
    delayMs: pollMs,
    roundMsMax,
    run,
  });
}
