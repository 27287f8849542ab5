// Applies the rules to one repository: reads its artifacts from one snapshot, evaluates them, and deletes
// what no rule retains.
//
// A very large repository is evaluated in parts. That can only retain more, because each of the newest K
// artifacts of the repository is also among the newest K of its part.

import type { Env } from "@sampan/env";
import type { Reader } from "@sampan/kv/txn";
import type { Digest, RepositoryName } from "@sampan/oci/model";
import type { Cause } from "../../core/cause.ts";
import { withSnapshot } from "../../meta/snapshot.ts";
import { markNow } from "../gc/mark-phase.store.ts";
import { readImmutableTags } from "../immutability/immutable-tags.store.ts";
import { readPullLoss } from "../pulls/counters.store.ts";
import { hasTrash } from "../trash/entries/capture.store.ts";
import { listCandidates } from "./candidates.store.ts";
import {
  type Candidate,
  dependsOnPulls,
  explainExpiry,
  explainerOf,
  type Item,
  itemsOf,
  lossEndsMs,
  type PullLoss,
  retainedBy,
  rulesFor,
  selectorOf,
  uncertainBy,
} from "./evaluation.core.ts";
import { readExpiry } from "./expiry.ts";
import { userOf } from "./freed-bytes.store.ts";
import { labelNamesOf, type PolicyFields, type Rule } from "./policy.core.ts";
import type { RunParameters } from "./records.store.ts";
import {
  planRemovals,
  type Removal,
  type RetentionDeps,
  removeArtifact,
  removeTag,
} from "./removal.ts";
import { withLabels } from "./rule-labels.store.ts";
import type { Verdict } from "./task-log.core.ts";

export interface Run extends RetentionDeps, RunParameters {
  readonly env: Env;
  readonly cause: Cause;
  readonly signal: AbortSignal;
  readonly unit: PolicyFields["unit"];
  /** The rules of the system, which only retain. */
  readonly minimums: readonly Rule[];
  /** The artifacts and tags that are held in memory at once. */
  readonly partSizeMax: number;
  /** The manifests that a dry run would have deleted so far, in all repositories. */
  readonly gone: Set<string>;
  /** What the log calls the rule. */
  nameOf(rule: Rule): string;
}

/** The part of a run that reads and evaluates. */
export type Evaluator = Pick<
  Run,
  | "env"
  | "signal"
  | "store"
  | "localRepository"
  | "actor"
  | "unit"
  | "minimums"
  | "partSizeMax"
  | "nameOf"
>;

/** Receives the results as they are known. */
export interface Progress {
  evaluated(items: readonly Item[]): void;
  /** `isWhole` is true if the items are all those of an artifact, and the verdict is the artifact's. */
  decided(items: readonly Item[], verdict: Verdict, isWhole: boolean): Promise<void>;
  /** `isInTrash` is true if the bytes stay until they leave the recycle bin. */
  freed(bytes: number, isInTrash: boolean): void;
  warn(message: string): void;
}

/** The run pauses after this many steps, so that requests are not starved. */
const readsTogether = 100;
const selectionsTogether = 500;
const pauseMs = 1;
/** A reason of this length names no further rule. */
const reasonCharsMax = 100;
/** With more indexes, children and subjects than this, a run looks up each artifact's own. */
const relatedMax = 200_000;

export async function applyRules(
  run: Run,
  { repository, rules }: { readonly repository: RepositoryName; readonly rules: readonly Rule[] },
  progress: Progress,
): Promise<void> {
  const minimums = rulesFor(run.minimums, repository);
  const pullsCount = [...rules, ...minimums].some(dependsOnPulls);
  let after: Digest | null = null;
  do {
    if (pullsCount) await run.flushPulls();
    const { part, kept, nowMs } = await evaluatePart(run, { repository, rules }, after);
    progress.evaluated(part.items);
    const { loss } = part;
    if (loss !== null && [...kept.values()].includes("UNCERTAIN")) {
      progress.warn(lossWarning([...rules, ...minimums], loss));
    }

    const retained = new Set<Digest>();
    const unretained = new Map<Candidate, Item[]>();
    let dueMs = Number.POSITIVE_INFINITY;
    for (const item of part.items) {
      const verdict = kept.get(item) ?? protection(run, item, { ...part, nowMs });
      if (verdict === "RESTORED") dueMs = Math.min(dueMs, item.candidate.sparedUntilMs ?? 0);
      if (verdict !== null) {
        retained.add(item.candidate.digest);
        await progress.decided([item], verdict, false);
      } else if (unretained.has(item.candidate)) unretained.get(item.candidate)?.push(item);
      else unretained.set(item.candidate, [item]);
    }
    if (Number.isFinite(dueMs)) progress.warn(restoredWarning(repository, dueMs));
    const { immutable, related } = part;
    const evaluated = new Set(part.items.map(({ candidate }) => candidate.digest));
    const removal = {
      ...run,
      repository,
      immutable,
      related,
      pullsCount,
      loss,
      evaluated,
      sizes: new Map(),
      unmarked: [],
    };
    try {
      await removeAll(removal, { all: [...unretained], retained }, progress);
      await hideBlobs(removal);
    } finally {
      // A run that was stopped has only a few seconds to end.
      if (!run.signal.aborted) await countFreed(removal, progress);
    }
    after = part.next;
  } while (after !== null);
}

/** Reads the part that follows `after`, and returns the verdicts of what the rules and minimums keep. */
export async function evaluatePart(
  run: Evaluator,
  { repository, rules }: { readonly repository: RepositoryName; readonly rules: readonly Rule[] },
  after: Digest | null,
): Promise<{ readonly part: Part; readonly kept: Map<Item, Verdict>; readonly nowMs: number }> {
  const minimums = rulesFor(run.minimums, repository);
  const labelsCount = rules.some((rule) => labelNamesOf(rule).length > 0);
  const part = await withSnapshot(run.store, (at) =>
    readPart(at, run, { repository, labelsCount }, after),
  );
  const nowMs = run.env.clock.now();
  const isPartial = after !== null || part.next !== null;
  const of = { repository, isPartial, items: part.items, loss: part.loss, nowMs };
  const kept = await evaluate(run, { ...of, rules });
  if (minimums.length > 0) await keepMinimums(run, { ...of, rules: minimums }, kept);
  return { part, kept, nowMs };
}

function restoredWarning(repository: RepositoryName, dueMs: number): string {
  return (
    `No rule retains the RESTORED artifacts of ${repository}. Unless the rules change, ` +
    `runs after ${new Date(dueMs).toISOString()} will delete them again.`
  );
}

function lossWarning(rules: readonly Rule[], loss: PullLoss): string {
  const endMs = Math.max(...rules.filter(dependsOnPulls).map((rule) => lossEndsMs(rule, loss)));
  const days = Math.round((endMs - loss.untilMs) / 86_400_000);
  return (
    `Pulls before ${new Date(loss.untilMs).toISOString()} may have been lost: ${loss.reason}. ` +
    `Artifacts that such a pull could retain are kept as UNCERTAIN, for up to ${days} days from then.`
  );
}

type Part = Pick<Removal, "immutable" | "related" | "loss"> & {
  readonly items: readonly Item[];
  readonly next: Digest | null;
};

async function readPart(
  reader: Reader,
  run: Evaluator,
  {
    repository,
    labelsCount,
  }: { readonly repository: RepositoryName; readonly labelsCount: boolean },
  after: Digest | null,
): Promise<Part> {
  const immutable = await readImmutableTags(reader, repository);
  const loss = await readPullLoss(reader);
  const items: Item[] = [];
  const related = new Set<Digest>();
  let size = 0;
  for (let next = after; ; ) {
    const page = await listCandidates(reader, repository, next);
    const candidates = labelsCount
      ? await withLabels(reader, repository, page.candidates)
      : page.candidates;
    for (const candidate of candidates) {
      for (const item of itemsOf(candidate, run.unit)) items.push(item);
      size += Math.max(candidate.tags.length, 1);
    }
    if (related.size <= relatedMax) for (const digest of page.related) related.add(digest);
    next = page.next;
    if (next === null && after === null)
      return { items, next, immutable, loss, related: related.size > relatedMax ? null : related };
    if (next === null || size >= run.partSizeMax)
      return { items, next, immutable, loss, related: null };
    await pause(run);
  }
}

async function evaluate(
  run: Evaluator,
  of: Pick<Part, "items" | "loss"> & {
    readonly rules: readonly Rule[];
    readonly nowMs: number;
    readonly repository: RepositoryName;
    readonly isPartial: boolean;
  },
): Promise<Map<Item, Verdict>> {
  const { loss, nowMs } = of;
  const kept = new Map<Item, Verdict>();
  const expiryOf = expiryReader(run, of.repository);
  for (const rule of of.rules) {
    const name = run.nameOf(rule);
    const decide = (item: Item, isRetained: boolean, why: string) => {
      if (kept.get(item) === "RETAIN") return;
      if (isRetained) kept.set(item, "RETAIN");
      const reason = `${name}: ${why}`;
      if (isRetained || item.reason === undefined) item.reason = reason;
      else if (item.reason.length < reasonCharsMax) item.reason += `; ${reason}`;
    };
    const selects = selectorOf(rule);
    const selected: Item[] = [];
    for (const [index, item] of of.items.entries()) {
      if ((index + 1) % selectionsTogether === 0) await pause(run);
      if (!selects(item)) continue;
      const expiresMs = rule.expiry ? await expiryOf(item.candidate) : null;
      if (expiresMs === null) selected.push(item);
      else decide(item, expiresMs > nowMs, explainExpiry(expiresMs, nowMs));
    }
    const retained = new Set(retainedBy(rule, selected, nowMs, of.isPartial));
    const explain = explainerOf(rule);
    for (const item of selected)
      decide(item, retained.has(item), explain(item, retained.has(item)));
    if (loss === null) continue;
    for (const item of uncertainBy(rule, selected, { loss, nowMs })) {
      if (!kept.has(item)) kept.set(item, "UNCERTAIN");
    }
  }
  return kept;
}

/** Reads the expiry of each artifact at most once. */
function expiryReader(run: Evaluator, repository: RepositoryName) {
  const known = new Map<Candidate, number | null>();
  return async (candidate: Candidate): Promise<number | null> => {
    if (!known.has(candidate)) {
      known.set(candidate, await readExpiry(run.localRepository(repository, run.actor), candidate));
      if (known.size % readsTogether === 0) await pause(run);
    }
    return known.get(candidate) ?? null;
  };
}

/** The minimums count whole artifacts, since a project could otherwise shrink them by counting tags. */
async function keepMinimums(
  run: Evaluator,
  of: Parameters<typeof evaluate>[1],
  kept: Map<Item, Verdict>,
) {
  const candidates = [...new Set(of.items.map(({ candidate }) => candidate))];
  const wholes = new Map(candidates.map((each) => [each, itemsOf(each, "artifact")[0] as Item]));
  const verdicts = await evaluate(run, { ...of, items: [...wholes.values()] });
  for (const item of of.items) {
    const whole = wholes.get(item.candidate) as Item;
    const verdict = verdicts.get(whole);
    if (verdict === undefined || kept.get(item) === "RETAIN") continue;
    kept.set(item, verdict);
    item.reason = whole.reason ?? "";
  }
}

/** Returns the reason why an item that no rule retains stays anyway, or null. */
function protection(
  { graceMs }: Run,
  { tags, candidate }: Item,
  { immutable, nowMs }: Pick<Part, "immutable"> & { readonly nowMs: number },
): Verdict | null {
  if (tags.some((tag) => immutable.has(tag))) return "IMMUTABLE";
  if ((candidate.sparedUntilMs ?? 0) > nowMs) return "RESTORED";
  return tags.length === 0 && candidate.repushedMs > nowMs - graceMs ? "RECENT" : null;
}

type Unretained = readonly [Candidate, readonly Item[]];

async function removeAll(
  run: Run & Removal,
  {
    all,
    retained,
  }: { readonly all: readonly Unretained[]; readonly retained: ReadonlySet<Digest> },
  progress: Progress,
) {
  const isPartlyRetained = ([{ digest }]: Unretained) => retained.has(digest);
  // Deleting an index may release a child that came before it, so those are tried again.
  let left = all.filter((each) => !isPartlyRetained(each));
  for (let before = Number.POSITIVE_INFINITY; left.length > 0 && left.length < before; ) {
    before = left.length;
    left = await removeArtifacts(run, left, progress);
  }
  for (const [, items] of [...left, ...all.filter(isPartlyRetained)]) {
    for (const item of items) {
      run.signal.throwIfAborted();
      const verdict = run.unit === "tag" ? await removeTag(run, item) : "REFERENCED";
      await progress.decided([item], verdict, false);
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
      else await progress.decided(each[1], verdict, true);
    }
    if (run.unmarked.length >= readsTogether) await hideBlobs(run);
    if ((start + together) % readsTogether === 0) await pause(run);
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
  const blobs = [...run.sizes];
  for (let start = 0; start < blobs.length; start += readsTogether) {
    if (start > 0) await pause(run);
    await withSnapshot(run.store, async (reader) => {
      const isBinned = await hasTrash(reader, run.repository);
      const counted = blobs.slice(start, start + readsTogether).map(async ([blob, bytes]) => {
        const user = await userOf(reader, blob, run.gone);
        if (user !== "manifest") progress.freed(bytes, isBinned || user === "trash");
      });
      await Promise.all(counted);
    });
  }
}

export function pause({ env, signal }: Pick<Run, "env" | "signal">): Promise<void> {
  return env.clock.sleep(pauseMs, signal);
}
