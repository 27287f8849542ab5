// Finds the repositories that a policy would empty, at a cost that suits the request that saves it.

import { AssertionError, type Env, errorMessage } from "@sampan/env";
import type { Digest, RepositoryName } from "@sampan/oci/model";
import { type Rule, readMinimums, withSnapshot } from "../../base/index.ts";
import { listRepositoryNames } from "../../content/index.ts";
import { isEmptied, rulesFor } from "./evaluation.core.ts";
import { type Evaluator, evaluatePart } from "./part.ts";
import { createPause } from "./pause.ts";
import { findPolicy } from "./records.store.ts";

const namesMax = 10_000;
const itemsMax = 100_000;
const checkMsMax = 5_000;
/** The check pauses after this many repositories, so that requests are not starved. */
const repositoriesTogether = 20;

export interface Emptied {
  /** Without the project's name. */
  readonly names: readonly string[];
  /** False if a limit or an error ended the check, or left out a repository. */
  readonly isComplete: boolean;
}

/** It ignores what spares an artifact only for a while, such as a recent restore. */
export async function findEmptied(
  env: Env,
  deps: Pick<Evaluator, "store" | "localRepository" | "actor">,
  id: number,
): Promise<Emptied> {
  const names: string[] = [];
  const limit = new AbortController();
  const timer = env.clock.timer(checkMsMax, () => limit.abort());
  const { signal } = limit;
  let items = 0;
  const count = (more: number): void => {
    items += more;
    if (items > itemsMax) limit.abort();
  };
  try {
    const policy = await withSnapshot(deps.store, (reader) => findPolicy(reader, id));
    if (!policy?.rules.some(({ disabled }) => !disabled)) return { names, isComplete: true };
    const { project, rules, unit } = policy;
    const [page, { retention: minimums }] = await withSnapshot(deps.store, (reader) =>
      Promise.all([
        listRepositoryNames(reader, { project, after: null, limit: namesMax }),
        readMinimums(reader),
      ]),
    );
    // A rule that retains something of one page also retains something of the whole repository.
    const pause = createPause(env.clock, signal);
    const run = { ...deps, env, signal, pause, unit, minimums, partSizeMax: 1, nameOf: () => "" };
    let isComplete = !page.more;
    for (const [index, repository] of page.names.entries()) {
      if ((index + 1) % repositoriesTogether === 0) await pause();
      try {
        const of = { repository, rules: rulesFor(rules, repository) };
        if (await wouldEmpty(run, of, count)) names.push(repository.slice(project.length + 1));
      } catch (error) {
        if (error instanceof AssertionError || signal.aborted) throw error;
        isComplete = false;
      }
    }
    return { names, isComplete };
  } catch (error) {
    if (error instanceof AssertionError) throw error;
    // The policy is already saved, so the request must not fail.
    env.log.info("cannot check a whole retention policy", {
      policy: id,
      error: errorMessage(error),
    });
    return { names, isComplete: false };
  } finally {
    timer.cancel();
  }
}

async function wouldEmpty(
  run: Evaluator,
  of: { readonly repository: RepositoryName; readonly rules: readonly Rule[] },
  count: (items: number) => void,
): Promise<boolean> {
  if (of.rules.length === 0) return false;
  const sums = { total: 0, retained: 0, tags: 0, deletedTags: 0 };
  for (let after: Digest | null = null; ;) {
    run.signal.throwIfAborted();
    const part = await evaluatePart(run, of, after);
    for await (const { items, kept } of part.pages()) {
      for (const item of items) {
        const stays =
          kept.get(item) === "RETAIN" || item.tags.some((tag) => part.immutable.has(tag));
        sums.total += 1;
        sums.tags += item.tags.length;
        if (stays) sums.retained += 1;
        else sums.deletedTags += item.tags.length;
      }
      count(items.length);
    }
    if (part.next === null || sums.deletedTags < sums.tags) return isEmptied(sums);
    after = part.next;
  }
}
