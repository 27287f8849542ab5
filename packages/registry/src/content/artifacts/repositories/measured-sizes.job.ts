// Measures the repositories that have changed, a while after the change, so that a push does nothing for
// it and many pushes share one measurement. Any number of processes may run it: if an older result
// replaces a newer one, its update time shows that, and the repository is measured again.

import { type Env, isDueAt, ok } from "@sampan/env";
import type { Store } from "@sampan/kv/txn";
import type { RepositoryName } from "@sampan/oci/model";
import {
  type Fail,
  findCursor,
  isReadOnly,
  keyAfter,
  type Loop,
  longRounds,
  loop,
  type Next,
  runTransaction,
  underAfter,
  withSnapshot,
} from "../../../base/index.ts";
import { listRepositories, type Repository } from "../../repositories/repositories.ts";
import {
  countManifests,
  measuredSizes,
  readSizeStates,
  type SizeState,
} from "./measured-sizes.store.ts";
import { addUpPage, firstPosition, type Position, type Total } from "./size.store.ts";
import { updateTimesConsumer } from "./update-times.store.ts";

const everyMs = 60_000;
/** A rebuild and the making of eStargz copies leave the update time as it is. Counts reveal them. */
const recountEveryMs = 60 * 60_000;
/** A pass reads every repository's record, so many repositories make passes and recounts rarer. */
const waitMsPerRepository = { pass: 10, recount: 200 };
/** The pause after each step, as a multiple of its duration. */
const restFactor = { usual: 20, hurried: 1 };
const restMsMax = 10_000;
/** A later list asks for the others, or a pass finds them. */
const wantedMax = 10_000;
/** A repository that keeps changing is measured again after this time for each blob and manifest. */
const waitMsPerLink = 10;
const repositoriesPage = 200;
/** These share their requests to the store and their commit. */
const measuredTogetherMax = 32;
const linksPerStep = 512;

export interface SizeMeasurer {
  readonly loop: Loop;
  /** Reports that a list has lacked the current sizes of these. They are measured now, with less rest. */
  hurry(repositories: readonly Repository[]): void;
}

interface Page {
  readonly count: number;
  readonly changed: readonly SizeState[];
  /** The names in the page's range that have a size and no repository. */
  readonly gone: readonly RepositoryName[];
  /** Null on the last page. */
  readonly last: RepositoryName | null;
}

interface Measurement {
  readonly state: SizeState;
  readonly total: Total;
  position: Position | null;
}

export function createSizeMeasurer(env: Env, store: Store): SizeMeasurer {
  const { clock } = env;
  /** While the consumer of update times stays at this event, all sizes are current. */
  let settledSeq: number | null = null;
  let recountAtMs = clock.monotonic() + recountEveryMs;
  let passAtMs = clock.monotonic() + everyMs;
  const wanted = new Map<RepositoryName, Repository>();

  async function paced<T>(signal: AbortSignal, step: () => Promise<T>): Promise<T> {
    const startMs = clock.monotonic();
    const result = await step();
    const factor = wanted.size > 0 ? restFactor.hurried : restFactor.usual;
    await clock.sleep(Math.min(restMsMax, (clock.monotonic() - startMs) * factor), signal);
    return result;
  }

  function isDue({ measured, isCurrent }: SizeState): boolean {
    // A size that only a count has shown to be wrong would not be found by the next round.
    if (measured === null || isCurrent) return true;
    const waitMs = (measured.manifests + measured.blobs) * waitMsPerLink;
    return isDueAt(measured.measuredMs + waitMs, waitMs, clock.now());
  }

  /** Returns false if the commit has failed. */
  async function measure(states: readonly SizeState[], signal: AbortSignal): Promise<boolean> {
    const measuredMs = Math.floor(clock.now());
    const all = states.map(
      (state): Measurement => ({
        state,
        total: { bytes: 0, manifests: 0, blobs: 0 },
        position: firstPosition,
      }),
    );
    for (let left = all; left.length > 0; left = left.filter(({ position }) => position !== null)) {
      await paced(signal, () => advance(left));
    }
    const stored = await runTransaction(store, async (transaction) => {
      for (const { state, total } of all) {
        const { name, createdMs } = state.repository;
        const { updatedMs } = state;
        measuredSizes.put(transaction, name, { ...total, measuredMs, createdMs, updatedMs });
      }
      return ok(null);
    });
    return stored.ok;
  }

  function advance(measurements: readonly Measurement[]): Promise<unknown> {
    const limit = Math.ceil(linksPerStep / measurements.length);
    return withSnapshot(store, (reader) =>
      Promise.all(
        measurements.map(async (each) => {
          const { name } = each.state.repository;
          each.position &&= await addUpPage(reader, name, { ...each.position, limit }, each.total);
        }),
      ),
    );
  }

  /** Returns false if one of them is not due yet, or has failed. */
  async function measureDue(changed: readonly SizeState[], signal: AbortSignal, fail: Fail) {
    const due = changed.filter(isDue);
    let isDone = due.length === changed.length;
    while (due.length > 0) {
      const isStored = await measure(due.splice(0, measuredTogetherMax), signal).catch(fail);
      signal.throwIfAborted();
      if (isStored !== true) isDone = false;
    }
    return isDone;
  }

  async function measureWanted(signal: AbortSignal, fail: Fail): Promise<void> {
    for (const left = [...wanted.values()]; left.length > 0;) {
      const page = left.splice(0, repositoriesPage);
      const read = () => withSnapshot(store, (reader) => readSizeStates(reader, page));
      const changed = (await paced(signal, read)).filter(({ isCurrent }) => !isCurrent);
      await measureDue(changed, signal, fail);
      for (const { name } of page) wanted.delete(name);
    }
  }

  /** Looks at every repository, unless nothing has happened since the last pass. */
  async function pass(signal: AbortSignal, fail: Fail): Promise<void> {
    passAtMs = clock.monotonic() + everyMs;
    const seq = await withSnapshot(store, (reader) => findCursor(reader, updateTimesConsumer.name));
    const recounts = clock.monotonic() >= recountAtMs;
    if (seq !== null && seq === settledSeq && !recounts) return;
    let isSettled = true;
    let seen = 0;
    let after: string | null = null;
    do {
      await measureWanted(signal, fail);
      const page: Page = await paced(signal, () => readPage(store, after, recounts));
      const { changed, gone } = page;
      if (gone.length > 0) {
        await runTransaction(store, async (transaction) =>
          ok(gone.map((name) => measuredSizes.delete(transaction, name))),
        );
      }
      if (!(await measureDue(changed, signal, fail)) || gone.length > 0) isSettled = false;
      seen += page.count;
      after = page.last;
    } while (after !== null);
    settledSeq = isSettled ? seq : null;
    const nowMs = clock.monotonic();
    passAtMs = nowMs + Math.max(everyMs, seen * waitMsPerRepository.pass);
    if (recounts)
      recountAtMs = nowMs + Math.max(recountEveryMs, seen * waitMsPerRepository.recount);
  }

  async function run(signal: AbortSignal, fail: Fail): Promise<Next> {
    if (await isReadOnly(store)) return {};
    await measureWanted(signal, fail);
    if (clock.monotonic() >= passAtMs) await pass(signal, fail);
    return { waitMs: Math.min(everyMs, Math.ceil(passAtMs - clock.monotonic())) };
  }

  const measuring = loop({
    name: "measuring of repositories",
    effects: "none",
    everyMs,
    delayMs: everyMs,
    ...longRounds,
    run,
  });
  return {
    loop: measuring,
    hurry(repositories) {
      for (const each of repositories) if (wanted.size < wantedMax) wanted.set(each.name, each);
      measuring.wake();
    },
  };
}

function readPage(store: Store, after: string | null, recounts: boolean): Promise<Page> {
  return withSnapshot(store, async (reader) => {
    const page = await listRepositories(reader, {
      project: null,
      after,
      limit: repositoriesPage,
    });
    const last = (page.more && page.repositories.at(-1)?.name) || null;
    const rest = underAfter(measuredSizes.prefix, after);
    const range = last === null ? rest : { ...rest, end: keyAfter(measuredSizes.key(last)) };
    const limit = 2 * repositoriesPage;
    const [states, stored, counts] = await Promise.all([
      readSizeStates(reader, page.repositories),
      measuredSizes.scanIds(reader, range, { limit }),
      Promise.all(
        recounts ? page.repositories.map(({ name }) => countManifests(reader, name)) : [],
      ),
    ]);
    const live = new Set(page.repositories.map(({ name }) => name));
    const hasOtherCount = ({ measured }: SizeState, index: number) =>
      recounts && counts[index] !== measured?.manifests;
    return {
      count: states.length,
      changed: states.filter((state, index) => !state.isCurrent || hasOtherCount(state, index)),
      gone: stored.filter((name) => !live.has(name)),
      last,
    };
  });
}
