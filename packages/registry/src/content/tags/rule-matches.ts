// Compares the patterns of a rule with the repositories and tags that exist, at a bounded cost.

import type { Snapshot } from "@sampan/kv/txn";
import type { RepositoryName } from "@sampan/oci/model";
import {
  asSemver,
  isInDoubt,
  markOf,
  type PatternScope,
  type ProjectName,
  patternProblem,
  type Selector,
  selects,
} from "../../base/index.ts";
import { tagRecords, tagsRange } from "../manifests/manifest-records.ts";
import { listRepositoryNames } from "../repositories/repositories.ts";

/** A name must pass all selectors of its list. */
export interface RuleSelectors {
  readonly repositories: readonly Selector[];
  readonly tags: readonly Selector[];
}

export interface RuleMatches {
  /** The selected repositories that were read. */
  readonly repositories: number;
  /** The selected tags in them. */
  readonly tags: number;
  /** False if a limit ended the count. */
  readonly isComplete: boolean;
}

const namesMax = 10_000;
const repositoriesMax = 1_000;
const tagsMax = 10_000;
/** The count pauses after this many tags, so that a costly expression does not starve other requests. */
const tagsTogether = 200;

/** Without a project, the repository patterns match full names. */
export async function countMatches(
  reader: Snapshot,
  project: ProjectName | null,
  rule: RuleSelectors & { readonly looseVersions?: boolean },
  pause: () => Promise<void> = async () => {},
): Promise<RuleMatches> {
  const { repositories, tags, isComplete } = await readTags(reader, project, rule.repositories);
  const passes = passesAll(rule.tags, rule.looseVersions);
  let matches = 0;
  for (let start = 0; start < tags.length; start += tagsTogether) {
    if (start > 0) await pause();
    matches += tags.slice(start, start + tagsTogether).filter(passes).length;
  }
  return { repositories, tags: matches, isComplete };
}

/**
 * Returns the problem of the rule's first wrong pattern, or null. Most rules need no read. Without a project,
 * the repository patterns match full names, which must not start with `host`.
 */
export async function findRuleProblem(
  reader: Snapshot,
  project: ProjectName | null,
  rule: RuleSelectors & { readonly host?: string | undefined },
): Promise<string | null> {
  const repositories = async () => {
    const { names } = await readNames(reader, project);
    return project === null ? names : names.map(withinProject);
  };
  const tags = async () => (await readTags(reader, project, rule.repositories)).tags;
  const scope: PatternScope =
    project === null ? { kind: "full-name", host: rule.host } : { kind: "repository", project };
  return (
    (await firstProblem(rule.repositories, scope, repositories)) ??
    (await firstProblem(rule.tags, { kind: "tag" }, tags))
  );
}

async function firstProblem(
  selectors: readonly Selector[],
  scope: PatternScope,
  readExisting: () => Promise<readonly string[]>,
): Promise<string | null> {
  const needsNames = selectors.some(({ pattern }) => isInDoubt(pattern, scope));
  const names = needsNames ? await readExisting() : [];
  for (const { pattern } of selectors) {
    const problem = patternProblem(pattern, { ...scope, names });
    if (problem !== null) return problem;
  }
  return null;
}

/** Returns true if both rules have the same patterns, used in the same way. */
export function hasSameSelectors(a: RuleSelectors, b: RuleSelectors): boolean {
  const textOf = ({ repositories, tags }: RuleSelectors) =>
    JSON.stringify([repositories, tags], ["pattern", "excludes"]);
  return textOf(a) === textOf(b);
}

function readNames(reader: Snapshot, project: ProjectName | null) {
  return listRepositoryNames(reader, { project, after: null, limit: namesMax });
}

const withinProject = (name: RepositoryName): string => name.slice(name.indexOf("/") + 1);

function passesAll(selectors: readonly Selector[], isLoose = false): (name: string) => boolean {
  const tests = selectors.map((selector) => {
    const test = selects(selector);
    const isLooseRange = isLoose && markOf(selector.pattern)?.mark === "semver";
    return isLooseRange ? (tag: string) => test(asSemver(tag)) : test;
  });
  return (name) => tests.every((test) => test(name));
}

async function readTags(
  reader: Snapshot,
  project: ProjectName | null,
  selectors: readonly Selector[],
): Promise<{ repositories: number; tags: string[]; isComplete: boolean }> {
  const { names, more } = await readNames(reader, project);
  const passes = passesAll(selectors);
  const selected = names.filter((name) => passes(project === null ? name : withinProject(name)));
  const read = new Set(selected.slice(0, repositoriesMax));
  const tags: string[] = [];
  for (const { first, last } of runsOf(names, read)) {
    const range = { start: tagsRange(first, null).start, end: tagsRange(last, null).end };
    const left = tagsMax - tags.length;
    const ids = await tagRecords.scanIds(reader, range, { limit: left + 1 });
    // The range may include a repository that is being deleted.
    for (const { repository, tag } of ids.slice(0, left)) if (read.has(repository)) tags.push(tag);
    const unread = ids[left]?.repository;
    if (unread === undefined) continue;
    const reached = ids[left - 1]?.repository;
    const repositories = [...read].filter((name) => name < unread || name === reached).length;
    return { repositories, tags, isComplete: false };
  }
  return { repositories: read.size, tags, isComplete: !more && read.size === selected.length };
}

/** Returns the runs of selected neighbours. The tags of a run are neighbours too, and need one read. */
function runsOf(names: readonly RepositoryName[], selected: ReadonlySet<RepositoryName>) {
  const runs: Record<"first" | "last", RepositoryName>[] = [];
  for (const [at, name] of names.entries()) {
    if (!selected.has(name)) continue;
    const run = runs.at(-1);
    if (run !== undefined && run.last === names[at - 1]) run.last = name;
    else runs.push({ first: name, last: name });
  }
  return runs;
}
