// Keeps the IDs and event numbers of lost commits from being given out again. Each counter has a mark
// outside the store, and a new epoch moves the counter well past both its stored value and its mark.

import { type Env, errorMessage } from "@sampan/env";
import { waitAtMost } from "@sampan/env/async";
import type { Store } from "@sampan/kv/txn";
import {
  type BlobStore,
  epochsOf,
  isStoreFailure,
  type Loop,
  loop,
  withSnapshot,
} from "../../base/index.ts";
import { noteLostVersions } from "../../content/index.ts";
import { raiseNumbers, readNumbers } from "./counters.ts";
import { raiseMarks } from "./marks.ts";
import { highestOf, type Numbers, needsMark, skip } from "./numbers.core.ts";

/** No counter can use up its margin in this time. */
const markMs = 20_000;
/** Half of the time that a transaction may take. */
const reserveMsMax = 5_000;

/** Adds its step to the store's epochs, and returns the loop that writes the marks. */
export function skipLostNumbers(
  env: Env,
  { store, blobs }: { readonly store: Store; readonly blobs: Pick<BlobStore, "sideFiles"> },
): Loop {
  function logFailure(error: unknown): void {
    if (!isStoreFailure(error)) throw error;
    env.log.warn("cannot record the highest IDs beside the blobs", { error: errorMessage(error) });
  }

  let marked: Numbers = {};
  let reserved: { readonly epoch: string | null; readonly numbers: Numbers } | null = null;

  /**
   * The marks are written before the commit, so a second loss skips this epoch's numbers too. A failing
   * blob store must not keep the registry from serving, and the loop writes them later.
   */
  async function reserve(stored: Numbers): Promise<Numbers> {
    const fraction = env.random.fraction();
    let numbers = skip(highestOf([stored, marked]), fraction);
    const writing = raiseMarks(env, blobs.sideFiles, (marks) => {
      numbers = skip(highestOf([stored, marked, marks]), fraction);
      return numbers;
    });
    await waitAtMost(env, reserveMsMax, writing.catch(logFailure));
    return numbers;
  }

  epochsOf(store).onBegin(async (transaction) => {
    const stored = await readNumbers(transaction);
    const epoch = epochsOf(store).current();
    // A read-only store can refuse the new epoch for days, and the attempts must not use up the IDs.
    if (reserved?.epoch !== epoch) reserved = { epoch, numbers: await reserve(stored) };
    await raiseNumbers(transaction, stored, highestOf([reserved.numbers, skip(stored, 0)]));
    noteLostVersions(transaction, env.clock.now());
  });

  async function mark(): Promise<void> {
    const stored = await withSnapshot(store, readNumbers);
    if (!needsMark(stored, marked)) return;
    marked = await raiseMarks(env, blobs.sideFiles, (marks) => highestOf([stored, marks]));
  }

  return loop({
    name: "recording of the highest IDs",
    effects: "none",
    everyMs: markMs,
    run: mark,
  });
}
