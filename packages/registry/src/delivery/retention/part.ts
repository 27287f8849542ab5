// Evaluates the rules on one part of a repository. The artifacts are read from one snapshot and packed.
// A first pass shows them to each rule's ranking, and a second decides on them, both a page at a time.

import { type Env, trustedTime } from "@sampan/env";
import type { Reader } from "@sampan/kv/txn";
import type { Digest, RepositoryName } from "@sampan/oci/model";
import { Ages, type Rule, withSnapshot } from "../../base/index.ts";
import {
  atLatest,
  type Candidate,
  listCandidates,
  listKnownCaches,
  readImmutableTags,
  readPullLoss,
} from "../../content/index.ts";
import { atEarliest } from "./candidate-times.ts";
import {
  dependsOnPulls,
  explainExpiry,
  explainerOf,
  type Item,
  itemsOf,
  Ranking,
  rulesFor,
  selectorOf,
} from "./evaluation.core.ts";
import { readExpiry } from "./expiry.ts";
import { PackedPages } from "./packed-pages.core.ts";
import { labelNamesOf, type PolicyFields } from "./policy.core.ts";
import type { Removal } from "./removal.ts";
import type { ReplicaPulls } from "./replica-pulls.ts";
import { withLabels } from "./rule-labels.store.ts";
import { explainSilence } from "./silent-caches.core.ts";
import type { Verdict } from "./task-log.core.ts";

/** The part of a run that reads and evaluates. */
export interface Evaluator extends Pick<Removal, "store" | "localRepository" | "actor"> {
  readonly env: Env;
  readonly signal: AbortSignal;
  /** Lets requests run between two steps. */
  readonly pause: () => Promise<void>;
  readonly unit: PolicyFields["unit"];
  /** The rules of the system, which only retain. */
  readonly minimums: readonly Rule[];
  /** The artifacts and tags that are held in memory at once. */
  readonly partSizeMax: number;
  /** What the log calls the rule. */
  nameOf(rule: Rule): string;
}

export interface Part extends Pick<Removal, "immutable" | "related" | "loss" | "evaluated"> {
  readonly nowMs: number;
  readonly ages: Ages;
  /** The digest after which the next part starts, or null if this is the last. */
  readonly next: Digest | null;
  /** Yields the items in order, with the verdicts of those that the rules and minimums keep. */
  pages(): AsyncGenerator<{ readonly items: Item[]; readonly kept: Map<Item, Verdict> }>;
}

/** The run pauses after this many steps, so that requests are not starved. */
export const readsTogether = 100;
const selectionsTogether = 500;
/** A reason of this length names no further rule. */
const reasonCharsMax = 100;
/** With more indexes, children and subjects than this, a run looks up each artifact's own. */
const relatedMax = 200_000;

interface Subject {
  readonly repository: RepositoryName;
  readonly rules: readonly Rule[];
  readonly replicas?: ReplicaPulls | null;
}

/** Reads and ranks the part that follows `after`. */
export async function evaluatePart(
  run: Evaluator,
  { repository, rules, replicas }: Subject,
  after: Digest | null,
): Promise<Part> {
  const labelsCount = rules.some((rule) => labelNamesOf(rule).length > 0);
  const { candidates, caches, ...part } = await withSnapshot(run.store, (at) =>
    readPart(at, run, { repository, labelsCount }, after),
  );
  const { ages } = part;
  const nowMs = trustedTime(run.env.clock).earliestNow();
  const isPartial = after !== null || part.next !== null;
  const expiryOf = expiryReader(run, repository, ages);
  const given = {
    nowMs,
    clockMs: run.env.clock.now(),
    isPartial,
    loss: part.loss && { ...part.loss, untilMs: ages.latestUseMs(part.loss.untilMs) },
    caches: caches.map((cache) => ({
      ...cache,
      pulledMs: ages.latestUseMs(cache.pulledMs),
      lastSeenMs: ages.latestUseMs(cache.lastSeenMs),
    })),
  };
  const lacksReplica = replicas?.isComplete === false;
  const passOf = (
    of: readonly Rule[],
    unit: Evaluator["unit"],
    pulls?: ReplicaPulls["pulledMs"],
  ) => ({
    judge: createJudge(
      run,
      of.map((rule) => new Ranking(rule, given)),
      { nowMs, expiryOf, lacksReplica },
    ),
    itemsOf(candidate: Candidate): Item[] {
      const pulledMs = pulls?.get(candidate.digest) ?? 0;
      return itemsOf(pulledMs > candidate.pulledMs ? { ...candidate, pulledMs } : candidate, unit);
    },
    note: pulls === undefined ? "" : ", at a replica",
  });
  const own = passOf(rules, run.unit);
  const minimums = rulesFor(run.minimums, repository);
  // The minimums count whole artifacts, since a project could otherwise shrink them by counting tags.
  const others = [passOf(minimums, "artifact")];
  // The pulls at replicas get rankings of their own, so that they displace nothing that is used here.
  if (replicas && replicas.pulledMs.size > 0) {
    others.push(
      passOf(rules.filter(dependsOnPulls), run.unit, replicas.pulledMs),
      passOf(minimums.filter(dependsOnPulls), "artifact", replicas.pulledMs),
    );
  }

  for (const stored of candidates) {
    const page = stored.map((each) => atEarliest(ages, each));
    for (const pass of [own, ...others]) await pass.judge.rank(page.flatMap(pass.itemsOf));
  }

  async function* pages() {
    for (const stored of candidates) {
      const page = stored.map((each) => atLatest(ages, each));
      const groups = page.map(own.itemsOf);
      const items = groups.flat();
      const kept = await own.judge.decide(items);
      for (const pass of others) {
        const theirs = page.map(pass.itemsOf);
        const verdicts = await pass.judge.decide(theirs.flat());
        // A pass that counts whole artifacts has one item for all their tags.
        const matches = groups.flatMap((group, at) =>
          group.map((item, tag) => [item, (theirs[at]?.[tag] ?? theirs[at]?.[0]) as Item] as const),
        );
        for (const [item, match] of matches) {
          const verdict = verdicts.get(match);
          if (verdict === undefined || kept.get(item) === "RETAIN") continue;
          kept.set(item, verdict);
          item.reason = (match.reason ?? "") + (verdict === "RETAIN" ? pass.note : "");
        }
      }
      // The log shows the stored times, and a deletion checks that they are unchanged.
      for (const [index, item] of stored.flatMap((each) => itemsOf(each, run.unit)).entries())
        Object.assign(items[index] as Item, item);
      yield { items, kept };
    }
    await ages.save(run.store);
  }
  return { ...part, nowMs, pages };
}

async function readPart(
  reader: Reader,
  run: Evaluator,
  of: { readonly repository: RepositoryName; readonly labelsCount: boolean },
  after: Digest | null,
) {
  const { repository, labelsCount } = of;
  const immutable = await readImmutableTags(reader, repository);
  const ages = new Ages(run.env.clock);
  const [loss, caches] = await Promise.all([
    readPullLoss(reader),
    listKnownCaches(reader, repository),
    ages.load(reader),
  ]);
  const candidates = new PackedPages<Candidate>();
  /** The digests of each page, in order and joined, which takes far less memory than a set. */
  const digests: { readonly last: Digest; readonly joined: Buffer }[] = [];
  const evaluated = {
    has: (digest: Digest) =>
      digests.find(({ last }) => digest <= last)?.joined.includes(digest) === true,
  };
  const related = new Set<Digest>();
  let size = 0;
  for (let next = after; ;) {
    const page = await listCandidates(reader, repository, next);
    candidates.add(
      labelsCount ? await withLabels(reader, repository, page.candidates) : page.candidates,
    );
    const own = page.candidates.map(({ digest }) => digest);
    if (own.length > 0)
      digests.push({ last: own.at(-1) as Digest, joined: Buffer.from(own.join()) });
    for (const { tags } of page.candidates) size += Math.max(tags.length, 1);
    if (related.size <= relatedMax) for (const digest of page.related) related.add(digest);
    next = page.next;
    if (next === null || size >= run.partSizeMax) {
      const isKnown = next === null && after === null && related.size <= relatedMax;
      return {
        ages,
        candidates,
        evaluated,
        next,
        immutable,
        loss,
        caches,
        related: isKnown ? related : null,
      };
    }
    await run.pause();
  }
}

type ExpiryOf = (candidate: Candidate) => Promise<number | null>;

/** `rank` must get all items before `decide` gets the first. */
function createJudge(
  run: Evaluator,
  rankings: readonly Ranking[],
  {
    nowMs,
    expiryOf,
    lacksReplica,
  }: { readonly nowMs: number; readonly expiryOf: ExpiryOf; readonly lacksReplica: boolean },
) {
  const rules = rankings.map((ranking) => ({
    ranking,
    name: run.nameOf(ranking.rule),
    selects: selectorOf(ranking.rule),
    explain: explainerOf(ranking.rule),
  }));
  let selections = 0;

  /** Separates the selected items that have an expiry from those that the template applies to. */
  async function select({ ranking, selects }: (typeof rules)[number], items: readonly Item[]) {
    const selected: Item[] = [];
    const expiring = new Map<Item, number>();
    for (const item of items) {
      selections += 1;
      if (selections % selectionsTogether === 0) await run.pause();
      if (!selects(item)) continue;
      const expiresMs = ranking.rule.expiry ? await expiryOf(item.candidate) : null;
      if (expiresMs === null) selected.push(item);
      else expiring.set(item, expiresMs);
    }
    return { selected, expiring };
  }

  return {
    async rank(items: readonly Item[]): Promise<void> {
      for (const rule of rules) rule.ranking.add((await select(rule, items)).selected);
    },
    async decide(items: readonly Item[]): Promise<Map<Item, Verdict>> {
      const kept = new Map<Item, Verdict>();
      for (const rule of rules) {
        const { ranking, name, explain } = rule;
        const decide = (item: Item, isRetained: boolean, why: string) => {
          if (kept.get(item) === "RETAIN") return;
          if (isRetained) kept.set(item, "RETAIN");
          const reason = `${name}: ${why}`;
          if (isRetained || item.reason === undefined) item.reason = reason;
          else if (item.reason.length < reasonCharsMax) item.reason += `; ${reason}`;
        };
        const { selected, expiring } = await select(rule, items);
        for (const [item, expiresMs] of expiring)
          decide(item, expiresMs > nowMs, explainExpiry(expiresMs, nowMs));
        const mayBePulled = lacksReplica && dependsOnPulls(ranking.rule) && ranking.rule.amount > 0;
        for (const item of selected) {
          const isRetained = ranking.retains(item);
          const cache = isRetained ? undefined : ranking.silentCacheOf(item);
          decide(item, isRetained, cache ? explainSilence(cache) : explain(item, isRetained));
          if (!kept.has(item) && (cache || mayBePulled || ranking.isUncertain(item)))
            kept.set(item, "UNCERTAIN");
        }
      }
      return kept;
    },
  };
}

/** Reads the expiry of each artifact at most once, so both passes see the same. */
function expiryReader(run: Evaluator, repository: RepositoryName, ages: Ages): ExpiryOf {
  const known = new Map<Digest, number | null>();
  return async (candidate) => {
    const { digest } = candidate;
    if (!known.has(digest)) {
      const latest = atLatest(ages, candidate.stored ?? candidate);
      known.set(digest, await readExpiry(run.localRepository(repository, run.actor), latest));
      if (known.size % readsTogether === 0) await run.pause();
    }
    return known.get(digest) ?? null;
  };
}
