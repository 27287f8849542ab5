// Keeps a wrong pattern from deleting artifacts: it is refused when a policy is saved, and one that is
// already stored stops the run.

import type { Snapshot } from "@sampan/kv/txn";
import { findProjectById, type Rule, storesNothing } from "../../base/index.ts";
import {
  findRuleProblem,
  hasSameSelectors,
  listImmutableRules,
  selectorsOf,
} from "../../content/index.ts";
import type { Policy } from "./policy.core.ts";
import { findPolicy } from "./records.store.ts";

interface Change {
  readonly id: number | null;
  readonly projectId: number;
  readonly rules: readonly Rule[];
}

/**
 * Returns the problem of the first new, changed or newly enabled rule, or null. Clients send the
 * whole policy, so judging the other rules would keep its owner from correcting them one by one.
 */
export async function whyNotToSave(reader: Snapshot, change: Change): Promise<string | null> {
  const project = await findProjectById(reader, change.projectId);
  if (project === null) return null;
  const stored = change.id === null ? [] : ((await findPolicy(reader, change.id))?.rules ?? []);
  const unclaimed = new Set(stored);
  // An enabled rule can only continue an enabled one, so those choose first.
  const rules = change.rules.toSorted((a, b) => Number(a.disabled) - Number(b.disabled));
  for (const rule of rules) {
    const before = [...unclaimed].find(
      (each) => hasSameSelectors(each, rule) && (rule.disabled || !each.disabled),
    );
    if (before !== undefined) {
      unclaimed.delete(before);
      continue;
    }
    const problem = storesNothing(project) ?? (await findRuleProblem(reader, project.name, rule));
    if (problem !== null) return `retention rule ${change.rules.indexOf(rule) + 1}: ${problem}`;
  }
  return null;
}

/** Returns why a run would delete what the project's rules were meant to keep, or null. */
export async function whyNotToRun(reader: Snapshot, policy: Policy): Promise<string | null> {
  const { project } = policy;
  const stopped = (rule: string, problem: string) =>
    `the run was stopped before any deletion; correct ${rule}: ${problem}`;
  for (const [index, rule] of policy.rules.entries()) {
    const problem = rule.disabled ? null : await findRuleProblem(reader, project, rule);
    if (problem !== null) return stopped(`retention rule ${index + 1}`, problem);
  }
  for (const rule of await listImmutableRules(reader, project)) {
    if (rule.disabled) continue;
    // An exclusion that excludes nothing only protects more tags.
    const { repositories, tags } = selectorsOf(rule);
    const problem = await findRuleProblem(reader, project, {
      repositories: repositories.filter(({ excludes }) => !excludes),
      tags: tags.filter(({ excludes }) => !excludes),
    });
    if (problem !== null) return stopped(`tag immutability rule ${rule.id}`, problem);
  }
  return null;
}
