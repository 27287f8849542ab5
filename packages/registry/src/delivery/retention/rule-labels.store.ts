// The labels by which rules select. A rule names them, and also stores their IDs. A run ends if a name no
// longer means the same labels, so renaming, deleting or recreating a label deletes no artifact.

import { isDeepStrictEqual } from "node:util";
import { err, ok, type Result } from "@sampan/env";
import type { Reader, Transaction } from "@sampan/kv/txn";
import type { RepositoryName } from "@sampan/oci/model";
import { findProjectById, type Rule } from "../../base/index.ts";
import {
  type Candidate,
  findLabelsNamed,
  labelsOfArtifacts,
  manifestLabels,
  manifestLinks,
} from "../../content/index.ts";
import { labelNamesOf, type Policy } from "./policy.core.ts";
import { findPolicy } from "./records.store.ts";

/** Returns the rules with their labels bound. A name stays bound for as long as an enabled rule has it. */
export async function bindLabels(
  reader: Reader,
  change: Pick<Policy, "projectId" | "rules"> & { readonly id: number | null },
): Promise<Result<readonly Rule[], string>> {
  const project = await findProjectById(reader, change.projectId);
  if (project === null) return ok(change.rules);
  const stored = change.id === null ? null : await findPolicy(reader, change.id);
  const before = stored?.rules.flatMap((rule) => rule.boundLabels ?? []) ?? [];
  const rules: Rule[] = [];
  for (const [index, rule] of change.rules.entries()) {
    const boundLabels = [];
    for (const name of rule.disabled ? [] : labelNamesOf(rule)) {
      const all = [
        ...before.filter((each) => each.name === name),
        ...(await findLabelsNamed(reader, project, name)),
      ];
      if (all.length === 0) {
        return err(
          `retention rule ${index + 1}: project ${project.name} has no label "${name}"; create it first`,
        );
      }
      for (const id of new Set(all.map((each) => each.id))) boundLabels.push({ id, name });
    }
    rules.push(boundLabels.length === 0 ? rule : { ...rule, boundLabels });
  }
  return ok(rules);
}

/** Returns why the policy's labels keep it from running, or null. */
export async function findLabelProblem(reader: Reader, policy: Policy): Promise<string | null> {
  const project = { id: policy.projectId, name: policy.project };
  const idsOf = (labels: readonly { readonly id: number }[]) => new Set(labels.map(({ id }) => id));
  for (const [index, rule] of policy.rules.entries()) {
    for (const name of rule.disabled ? [] : labelNamesOf(rule)) {
      const bound = idsOf((rule.boundLabels ?? []).filter((each) => each.name === name));
      const current = idsOf(await findLabelsNamed(reader, project, name));
      if (current.size > 0 && isDeepStrictEqual(bound, current)) continue;
      const label = `the label "${name}" of retention rule ${index + 1}`;
      return current.size === 0
        ? `${label} was renamed or deleted; correct the rule`
        : `${label} now means another label; to accept it, disable all rules that name it, then enable them`;
    }
  }
  return null;
}

export async function withLabels(
  reader: Reader,
  repository: RepositoryName,
  candidates: readonly Candidate[],
): Promise<Candidate[]> {
  const labels = await labelsOfArtifacts(
    reader,
    repository,
    candidates.map(({ digest }) => digest),
  );
  return candidates.map((each, index) => ({
    ...each,
    labels: labels[index]?.map(({ name }) => name) ?? [],
  }));
}

/** Also makes the transaction conflict with any later change of the artifact's labels. */
export async function hasOtherLabels(
  transaction: Transaction,
  repository: RepositoryName,
  { digest, labels: before }: Candidate,
): Promise<boolean> {
  if (before === undefined) return false;
  const [labels = []] = await labelsOfArtifacts(transaction, repository, [digest]);
  const assignments = labels.map(({ id }) =>
    manifestLabels.key({ repository, digest, labelId: id }),
  );
  await transaction.lock([manifestLinks.key({ repository, digest }), ...assignments]);
  return !isDeepStrictEqual(
    labels.map(({ name }) => name),
    before,
  );
}
