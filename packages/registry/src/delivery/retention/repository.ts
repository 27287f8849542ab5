// Applies the rules to one repository: reads its artifacts from one snapshot, evaluates them, and deletes
// what no rule retains.
//
// A very large repository is evaluated in parts. That can only retain more, because each of the newest K
// artifacts of the repository is also among the newest K of its part.

import type { Digest, RepositoryName } from "@sampan/oci/model";
import { type Cause, type Rule, withSnapshot } from "../../base/index.ts";
import { type Candidate, hasTrash, markNow, type PullLoss, userOf } from "../../content/index.ts";
import { youthOf } from "./candidate-times.ts";
import { dependsOnPulls, type Item, lossEndsMs, rulesFor, selectorOf } from "./evaluation.core.ts";
import type { PackedManifests } from "./packed-manifests.core.ts";
import { PackedPages } from "./packed-pages.core.ts";
import { type Evaluator, evaluatePart, type Part, readsTogether } from "./part.ts";
import type { RunParameters } from "./records.store.ts";
import {
  planRemovals,
  type Removal,
  type RetentionDeps,
  removeArtifact,
  removeTag,
} from "./removal.ts";
import { type FindRunning, runningFinder } from "./running-images.ts";
import type { Verdict } from "./task-log.core.ts";

export interface Run extends RetentionDeps, RunParameters, Evaluator {
  readonly cause: Cause;
  /** The manifests that a dry run would have deleted so far, in all repositories. */
  readonly gone: PackedManifests;
}

/** Receives the results as they are known. */
export interface Progress {
  evaluated(items: readonly Item[]): void;
  /** `isWhole` is true if the items are all those of an artifact, and the verdict is the artifact's. */
  decided(items: readonly Item[], verdict: Verdict, isWhole: boolean): Promise<void>;
  /** `isInTrash` is true if the bytes stay until they leave the recycle bin. */
  freed(bytes: number, isInTrash: boolean): void;
  warn(message: string): void;
}

export async function applyRules(
  run: Run,
  { repository, rules }: { readonly repository: RepositoryName; readonly rules: readonly Rule[] },
  progress: Progress,
): Promise<void> {
  const minimums = rulesFor(run.minimums, repository);
  const byPulls = [...rules, ...minimums].filter(dependsOnPulls).map((rule) => selectorOf(rule));
  const pullsCount = byPulls.length > 0;
  let after: Digest | null = null;
  do {
    const replicas = pullsCount ? await run.replicaPulls(repository) : null;
    for (const warning of replicas?.warnings ?? []) progress.warn(warning);
    if (pullsCount) await run.flushPulls();
    const part = await evaluatePart(run, { repository, rules, replicas }, after);
    const { immutable, related, loss, evaluated } = part;
    const findRunning = runningFinder(run, { repository, known: replicas }, progress.warn);
    const { wholly, partly, isUncertain, dueMs } = await sortOut(run, part, progress, findRunning);
    const warning =
      loss && isUncertain ? lossWarning([...rules, ...minimums], loss, part.nowMs) : null;
    if (warning !== null) progress.warn(warning);
    if (Number.isFinite(dueMs)) progress.warn(restoredWarning(repository, dueMs));
    const removal = {
      ...run,
      repository,
      immutable,
      related,
      pullsCount,
      sparingPolicies: (item: Item) =>
        byPulls.some((selects) => selects(item)) ? (replicas?.uncounted ?? []) : [],
      loss,
      evaluated,
      sizes: new Map(),
      unmarked: [],
    };
    try {
      await removeAll(removal, { wholly, partly }, progress);
      await hideBlobs(removal);
    } finally {
      // A run that was stopped has only a few seconds to end.
      if (!run.signal.aborted) await countFreed(removal, progress);
    }
    after = part.next;
  } while (after !== null);
}

/** An artifact with those of its items that nothing keeps. */
type Unretained = readonly [Candidate, readonly Omit<Item, "candidate">[]];

function itemsIn([candidate, items]: Unretained): Item[] {
  return items.map((item) => ({ ...item, candidate }));
}

/** Reports the items that stay. Returns the artifacts that lose all their items, and those that lose some. */
async function sortOut(run: Run, part: Part, progress: Progress, findRunning: FindRunning) {
  const wholly = new PackedPages<Unretained>();
  const partly = new PackedPages<Unretained>();
  let isUncertain = false;
  let dueMs = Number.POSITIVE_INFINITY;
  for await (const { items, kept } of part.pages()) {
    progress.evaluated(items);
    const retained = new Set<Candidate>();
    const unretained = new Map<Candidate, Omit<Item, "candidate">[]>();
    const due = items.filter((item) => !kept.has(item)).map(({ candidate }) => candidate.digest);
    const running = await findRunning([...new Set(due)]);
    for (const item of items) {
      const { candidate, ...rest } = item;
      const runs = kept.has(item) ? undefined : running.get(candidate.digest);
      if (runs) item.reason = runs.reason;
      const verdict = kept.get(item) ?? runs?.verdict ?? protection(run, item, part);
      if (kept.get(item) === "UNCERTAIN") isUncertain = true;
      if (verdict === "RESTORED") dueMs = Math.min(dueMs, candidate.sparedUntilMs ?? 0);
      if (verdict !== null) {
        retained.add(candidate);
        await progress.decided([item], verdict, false);
      } else if (unretained.has(candidate)) unretained.get(candidate)?.push(rest);
      else unretained.set(candidate, [rest]);
    }
    wholly.add([...unretained].filter(([candidate]) => !retained.has(candidate)));
    partly.add([...unretained].filter(([candidate]) => retained.has(candidate)));
  }
  return { wholly, partly, isUncertain, dueMs };
}

function restoredWarning(repository: RepositoryName, dueMs: number): string {
  return (
    `No rule retains the RESTORED artifacts of ${repository}. Unless the rules change, ` +
    `runs after ${new Date(dueMs).toISOString()} will delete them again.`
  );
}

/** Returns null if the loss no longer affects the rules. */
function lossWarning(rules: readonly Rule[], loss: PullLoss, nowMs: number): string | null {
  const endMs = Math.max(...rules.filter(dependsOnPulls).map((rule) => lossEndsMs(rule, loss)));
  if (nowMs > endMs) return null;
  const days = Math.round((endMs - loss.untilMs) / 86_400_000);
  return (
    `Pulls before ${new Date(loss.untilMs).toISOString()} may have been lost: ${loss.reason}. ` +
    `Artifacts that such a pull could retain are kept as UNCERTAIN, for up to ${days} days from then.`
  );
}

/** Returns the reason why an item that no rule retains stays anyway, or null. */
function protection({ graceMs }: Run, item: Item, { immutable, ages }: Part): Verdict | null {
  return item.tags.some((tag) => immutable.has(tag)) ? "IMMUTABLE" : youthOf(ages, item, graceMs);
}

async function removeAll(
  run: Run & Removal,
  { wholly, partly }: Readonly<Record<"wholly" | "partly", PackedPages<Unretained>>>,
  progress: Progress,
) {
  // Deleting an index may release a child that came before it, so those are tried again.
  let left = wholly;
  for (let before = Number.POSITIVE_INFINITY; left.length > 0 && left.length < before;) {
    before = left.length;
    const referenced = new PackedPages<Unretained>();
    for (const page of left) referenced.add(await removeArtifacts(run, page, progress));
    left = referenced;
  }
  for (const pages of [left, partly]) {
    for (const page of pages) {
      await run.pause();
      for (const item of page.flatMap(itemsIn)) {
        run.signal.throwIfAborted();
        const verdict = run.unit === "tag" ? await removeTag(run, item) : "REFERENCED";
        await progress.decided([item], verdict, false);
      }
    }
  }
}

/** Returns the artifacts that an index still lists. */
async function removeArtifacts(
  run: Run & Removal,
  artifacts: readonly Unretained[],
  progress: Progress,
): Promise<Unretained[]> {
  const referenced: Unretained[] = [];
  // Each real deletion changes what the next one finds, so it needs a snapshot of its own.
  const together = run.isDryRun ? readsTogether : 1;
  for (let start = 0; start < artifacts.length; start += together) {
    run.signal.throwIfAborted();
    const some = artifacts.slice(start, start + together);
    const candidates = some.map(([candidate]) => candidate);
    const planned = await withSnapshot(run.store, (at) => planRemovals(at, run, candidates));
    for (const [index, each] of some.entries()) {
      let verdict = planned[index] as Verdict;
      if (verdict === "DEL" && !run.isDryRun) verdict = await removeArtifact(run, each[0]);
      if (verdict === "REFERENCED") referenced.push(each);
      else await progress.decided(itemsIn(each), verdict, true);
    }
    if (run.unmarked.length >= readsTogether) await hideBlobs(run);
    if ((start + together) % readsTogether === 0) await run.pause();
  }
  return referenced;
}

/** Makes the blobs of the deleted artifacts unavailable, unless the collector already has. */
async function hideBlobs({ env, store, signal, unmarked }: Run & Removal): Promise<void> {
  while (unmarked.length > 0 && !signal.aborted) {
    await markNow(store, unmarked.splice(-readsTogether), env.clock.now());
  }
}

async function countFreed(run: Run & Removal, progress: Progress): Promise<void> {
  const blobs = [...run.sizes.keys()];
  for (let start = 0; start < blobs.length; start += readsTogether) {
    if (start > 0) await run.pause();
    await withSnapshot(run.store, async (reader) => {
      const isBinned = await hasTrash(reader, run.repository);
      const counted = blobs.slice(start, start + readsTogether).map(async (blob) => {
        const bytes = run.sizes.get(blob) ?? 0;
        const user = await userOf(reader, blob, run.gone);
        if (user !== "manifest") progress.freed(bytes, isBinned || user === "trash");
      });
      await Promise.all(counted);
    });
  }
}
