// `sampan retention`: the rules that decide which artifacts a project keeps.

import {
  type ApiRetentionPolicy,
  type ApiRetentionRule,
  decodeRetentionRule,
  retentionTrigger,
  ruleMatchesQuery,
} from "@sampan/registry/schema";
import { CommandFailure } from "../../failure.ts";
import { parseId } from "../client/executions.ts";
import { markNotes } from "../client/patterns.ts";
import { parseSchedule, whens } from "../client/recurring.ts";
import { confirm, printDone, printObject, yesOption } from "../client/results.ts";
import { countMatches, warnOfProjectPrefix } from "../client/rule-matches.ts";
import { wholeSeconds } from "../client/times.ts";
import { type Call, type Noun, verb } from "../client/verb.ts";
import { newestExecution, retentionExecutionVerbs, summaryOf } from "./executions.ts";
import { parseUnit, type RuleOptions, ruleOf, ruleOptions } from "./options.ts";
import {
  noteMinimums,
  projectWord,
  readPolicy,
  requirePolicy,
  ruleText,
  savePolicy,
} from "./policy.ts";

const ruleWords = { ...projectWord, "<RULE>": "the rule's number, as `show` prints it" } as const;

const show = verb({
  name: "show",
  words: projectWord,
  description: "Show the rules, the schedule and the latest execution.",
  examples: ["sampan retention show team-a"],
  async run(call, project) {
    const policy = await requirePolicy(call, project);
    const latest = await newestExecution(call, policy);
    const rules = (policy.rules ?? []).map((rule, index) => [
      `rule ${index + 1}`,
      `${rule.disabled ? "disabled: " : ""}${ruleText(rule)}`,
    ]);
    const facts = {
      ...(rules.length === 0 ? { rules: "none" } : Object.fromEntries(rules)),
      ...settingsOf(policy),
      next: wholeSeconds(policy.trigger?.settings?.next_scheduled_time || undefined),
      latest: latest === null ? undefined : summaryOf(latest),
    };
    printObject(call, { title: `retention policy of ${project}`, facts, json: policy });
    await noteMinimums(call, project, "retention_rules");
  },
});

function settingsOf({ unit = "artifact", trigger }: ApiRetentionPolicy) {
  return { unit: `${unit}s`, schedule: trigger?.settings?.cron || "never" };
}

const add = verb<RuleOptions>({
  name: "add",
  words: projectWord,
  description: "Add a rule that retains artifacts. The first rule creates the policy.",
  options: ruleOptions,
  quiet: "the rule's number",
  notes: `In each repository that a rule matches, an execution deletes everything that no
rule retains, including tags that no rule matches. Other repositories are not
changed. Counts apply to each repository. Untagged artifacts are deleted unless
a rule with --untagged retains them.

${markNotes}

--last-versions also retains what it cannot rank, such as latest or a commit
hash, unless a wildcard or regex: pattern leaves that out.
An expiry is the annotation or image label sampan.expires or quay.expires-after:
a time, or a duration such as 2w that counts from the push.`,
  examples: [
    "sampan retention add team-a --last-pushed 10",
    "sampan retention add team-a --always --tag 'v*'",
    "sampan retention add team-a --pulled-within 30d --repository 'ci/**'",
    "sampan retention add team-a --last-versions 5 --tag 'semver:*'",
    "sampan retention add team-a --always --expiry --untagged",
  ],
  async run(call, project) {
    const rule = ruleOf(call.options);
    const policy = await readPolicy(call, project);
    const rules = [...(policy.rules ?? []), rule];
    const saved = await savePolicy(call, policy, { rules });
    const { line, json } = await countMatches(
      call,
      project,
      ruleMatchesQuery(decodeRetentionRule(rule)),
    );
    // A server that counts has also judged the patterns.
    if (json.matches === undefined) {
      warnOfProjectPrefix(call, project, [call.options.repository, call.options.excludeRepository]);
    }
    const text = `added rule ${rules.length}: ${ruleText(rule)}${line}\n${nextStep(policy, project)}`;
    printDone(call, {
      text,
      json: { project, rule: rules.length, ...json, ...saved },
      name: rules.length,
    });
  },
});

function nextStep({ trigger }: ApiRetentionPolicy, project: string): string {
  const when = trigger?.settings?.cron ? "the next scheduled execution" : "an execution";
  return `see what ${when} would delete: sampan retention run ${project} --dry-run`;
}

/** `change` returns the rules that replace the chosen one. */
function ruleVerb(
  name: string,
  description: string,
  change: (rule: ApiRetentionRule) => ApiRetentionRule[],
) {
  return verb({
    name,
    words: ruleWords,
    description,
    examples: [`sampan retention ${name} team-a 2`],
    async run(call, project, text) {
      const number = parseId(text, "rule number");
      const policy = await requirePolicy(call, project);
      const before = policy.rules ?? [];
      const rule = before[number - 1];
      if (rule === undefined) {
        throw new CommandFailure(
          `project ${project} has no retention rule ${number}; see: sampan retention show ${project}`,
        );
      }
      const saved = await savePolicy(call, policy, {
        rules: before.toSpliced(number - 1, 1, ...change(rule)),
      });
      printDone(call, {
        text: `${name}d rule ${number}: ${ruleText(rule)}\n${nextStep(policy, project)}`,
        json: { project, rule: number, ...saved },
      });
    },
  });
}

interface UpdateOptions {
  readonly schedule?: string;
  readonly unit?: ApiRetentionPolicy["unit"];
}

const update = verb<UpdateOptions>({
  name: "update",
  words: projectWord,
  description: "Set the schedule, and whether rules count artifacts or tags.",
  options: [
    { flags: "--schedule <WHEN>", means: `${whens.join(", ")}, or cron in UTC` },
    { flags: "--unit <UNIT>", means: "artifacts (the default) or tags", parse: parseUnit },
  ],
  notes: `With --unit artifacts, a retained artifact keeps all its tags. With --unit tags,
the rules count single tags, and an execution also deletes the tags of a
retained artifact that no rule retains.`,
  examples: [
    "sampan retention update team-a --schedule daily",
    "sampan retention update team-a --unit tags",
  ],
  async run(call, project) {
    const { schedule, unit } = call.options;
    if (schedule === undefined && unit === undefined) {
      throw new CommandFailure("nothing to update; pass --schedule or --unit", 2);
    }
    const before = await readPolicy(call, project);
    const policy = {
      ...before,
      ...(unit && { unit }),
      ...(schedule !== undefined && {
        trigger: retentionTrigger(parseSchedule(schedule).cron ?? ""),
      }),
    };
    await savePolicy(call, before, policy);
    const title = `updated the retention policy of ${project}`;
    printObject(call, { title, facts: settingsOf(policy), json: policy });
  },
});

const remove = verb({
  name: "delete",
  words: projectWord,
  description: "Delete the policy with its rules and history. No artifact is deleted.",
  options: [yesOption],
  examples: ["sampan retention delete team-a --yes"],
  async run(call: Call<{ yes?: boolean }>, project) {
    const policy = await requirePolicy(call, project);
    await confirm(call, `The retention policy of ${project} and its history will be deleted.`);
    await call.server.demand("DELETE /retentions/:policy", {
      basedOn: policy,
      params: { policy: policy.id ?? 0 },
    });
    printDone(call, { text: `deleted the retention policy of ${project}`, json: { project } });
  },
});

export const retentionNoun: Noun = {
  name: "retention",
  description: "Delete old artifacts and tags by rules.",
  verbs: [
    show,
    add,
    ruleVerb("remove", "Remove a rule. The rules after it are renumbered.", () => []),
    ruleVerb("enable", "Enable a rule.", (rule) => [{ ...rule, disabled: false }]),
    ruleVerb("disable", "Disable a rule. It then retains nothing.", (rule) => [
      { ...rule, disabled: true },
    ]),
    update,
    remove,
    ...retentionExecutionVerbs,
  ],
};
