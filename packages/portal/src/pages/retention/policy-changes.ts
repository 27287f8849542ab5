// Changes a retention policy. The API replaces a policy as a whole, so each change is applied to the current
// one: a stale copy would drop a rule that someone else added, and its artifacts with it.

import {
  type ApiRetentionPolicy,
  type ApiRetentionRule,
  emptyRetentionPolicy,
  preferEmptied,
} from "@sampan/registry/schema";
import { request, send } from "../../api/client.ts";
import { mergeRules, type RuleChange, ruleContent } from "../../api/merge.ts";
import { recordText } from "../../api/messages.ts";
import { notify } from "../../api/queries.ts";
import { type Condition, ifUnchanged } from "../../api/records.ts";
import { text } from "./messages.ts";

/** Returns what decides when a run starts and what it deletes. */
export function policyContent({ rules, unit, trigger }: ApiRetentionPolicy) {
  return {
    rules: rules?.map(ruleContent) ?? [],
    unit: unit ?? "artifact",
    cron: trigger?.settings?.cron ?? "",
  };
}

/** Creates the policy if the project has none. */
export async function changePolicy(
  name: string,
  { shown, isEdit }: { readonly shown: ApiRetentionPolicy; readonly isEdit: boolean },
  change: (policy: ApiRetentionPolicy) => Partial<ApiRetentionPolicy>,
): Promise<void> {
  const project = await send("GET /projects/:project", { params: { project: name } });
  const params = { policy: project.metadata["retention_id"] ?? "" };
  const optionsFor = (policy: ApiRetentionPolicy, condition?: Condition) => ({
    body: { ...policy, ...change(policy) },
    headers: { ...preferEmptied, ...condition },
  });
  const response = params.policy
    ? await ifUnchanged(
        "GET /retentions/:policy",
        { params, shown: policyContent(shown), part: policyContent, isEdit },
        (headers, _, policy) =>
          request("PUT /retentions/:policy", { params, ...optionsFor(policy, headers) }),
      )
    : await request("POST /retentions", optionsFor(emptyRetentionPolicy(project.project_id)));
  const saved = await response.json();
  const names = saved?.emptied_repositories ?? [];
  if (names.length > 0) notify(emptiedText("Dry", names), "yellow");
  if (saved?.complete === false) notify(text("notAllChecked"), "yellow");
}

/** A longer list would cover the page. */
const namesMax = 100;

export function emptiedText(kind: "Dry" | "Real", all: readonly string[], total = all.length) {
  const names = all.slice(0, namesMax);
  const more =
    total > names.length ? ` ${text("emptiedMore", { more: total - names.length })}` : "";
  return text(`emptied${kind}`, { names: names.join(", ") }) + more;
}

/** Returns the current rules with the user's change. Throws if its rule is gone. */
export function changedRules<Rule extends object>(
  change: RuleChange<Rule>,
  current: readonly Rule[] | null | undefined,
): Rule[] {
  const rules = mergeRules(change, current ?? []);
  if (rules === null) throw new Error(recordText("gone"));
  return rules;
}

/** Adds a rule if `before` is null, and removes one if `after` is null. */
export function replaceRule(
  project: string,
  seen: { readonly shown: ApiRetentionPolicy; readonly isEdit: boolean },
  { before, after }: Omit<RuleChange<ApiRetentionRule>, "shown">,
): Promise<void> {
  const change = { shown: seen.shown.rules ?? [], before, after };
  return changePolicy(project, seen, ({ rules }) => ({ rules: changedRules(change, rules) }));
}
