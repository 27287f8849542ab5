// `sampan policy`: the defaults of new projects, and the minimums of all projects.

import type { BodyOf } from "@sampan/registry/api";
import { type ApiSystemPolicy, isEnforced, type SystemPolicyName } from "@sampan/registry/schema";
import { CommandFailure } from "../failure.ts";
import { parseId } from "./client/executions.ts";
import { parseSchedule, whens } from "./client/recurring.ts";
import { printObject } from "./client/results.ts";
import { type Call, type Noun, type Verb, verb } from "./client/verb.ts";
import {
  changesVulnerabilityPolicy,
  flagsOf,
  metadataOf,
  optionsOf,
  type SettingOptions,
  shownPolicyRows,
} from "./projects/setting-options.ts";
import { type RuleOptions, ruleOf, ruleOptions } from "./retention/options.ts";
import { immutableRuleText, ruleText } from "./retention/policy.ts";
import { immutableRuleOf, immutableRuleOptions } from "./tag.ts";

type Policy = Required<ApiSystemPolicy>;

const titles = { defaults: "defaults for new projects", minimums: "minimums for all projects" };

async function readPolicy({ server }: Call, name: SystemPolicyName): Promise<Policy> {
  const { body } = await server.demand(`GET /system/policies/${name}`);
  // The schema is also that of an update, so its fields are optional.
  const {
    metadata = {},
    immutable_rules = [],
    retention_rules = [],
    retention_schedule = "",
  } = body;
  return { ...body, metadata, immutable_rules, retention_rules, retention_schedule };
}

async function show(call: Call, name: SystemPolicyName): Promise<void> {
  const policy = await readPolicy(call, name);
  const numbered = <Rule extends { disabled?: boolean }>(
    kind: string,
    rules: readonly Rule[],
    textOf: (rule: Rule) => string,
  ) =>
    rules.map((rule, at) => [
      `${kind} ${at + 1}`,
      (rule.disabled ? "disabled: " : "") + textOf(rule),
    ]);
  const hasSchedule = name === "defaults" && policy.retention_rules.length > 0;
  const facts = Object.fromEntries([
    ["settings", flagsOf(policy.metadata) || "none"],
    ...numbered("immutable", policy.immutable_rules, immutableRuleText),
    ...numbered("retention", policy.retention_rules, ruleText),
    ["retention schedule", policy.retention_schedule || (hasSchedule ? "never" : "")],
  ]);
  printObject(call, { title: titles[name], facts, json: policy });
}

async function change(
  call: Call,
  name: SystemPolicyName,
  edit: (policy: Policy) => BodyOf<"PUT /system/policies/defaults">,
) {
  const basedOn = await readPolicy(call, name);
  await call.server.demand(`PUT /system/policies/${name}`, { body: edit(basedOn), basedOn });
  await show(call, name);
}

async function warnOfEffects(call: Call, given: Readonly<Record<string, string>>): Promise<void> {
  const warn = (text: string) => call.terminal.err(`warning: ${text}\n`);
  const policy = await readPolicy(call, "minimums");
  if (changesVulnerabilityPolicy(given)) {
    if (isEnforced(policy, "prevent_vul")) {
      const remedy = isEnforced(policy, "auto_scan")
        ? ", until the scans that start now have ended"
        : "; to scan them and new images, pass --auto-scan";
      warn(`every project now denies pulls of unscanned images${remedy}`);
    } else if (!("prevent_vul" in { ...policy.metadata, ...given })) {
      warn("pulls are not checked until you pass --block");
    }
  }
  if (!Object.keys(given).some((key) => key.includes("trust") && isEnforced(policy, key))) return;
  const { body: signers } = await call.server.demand("GET /system/signers");
  warn(
    signers.length > 0
      ? "a project's signers no longer count if the system has one for the required format"
      : "the system has no trusted signer, so each project chooses its own; see sampan trust add --help",
  );
}

function updateVerb(name: SystemPolicyName): Verb {
  const schedule = {
    flags: "--retention-schedule <WHEN>",
    means: `${whens.join(", ")}, or cron in UTC`,
  };
  return verb<SettingOptions>({
    name: "update",
    description:
      "Update the scan settings and pull policies. Settings that you omit stay as they are.",
    options: [...optionsOf(shownPolicyRows), ...(name === "defaults" ? [schedule] : [])],
    ...(name === "minimums" && {
      notes: `A pull must pass both the minimums and its project's policy. A project's VEX
documents and its own allowlist lift a minimum only if you pass --vex and
--no-system-allowlist. Try a minimum with --audit-only first.`,
    }),
    examples: [`sampan policy ${name} update --auto-scan --block --severity critical`],
    async run(call) {
      const given = metadataOf(shownPolicyRows, call.options);
      const when = call.options["retentionSchedule"] as string | undefined;
      if (when === undefined && Object.keys(given).length === 0) {
        throw new CommandFailure(`nothing to update; see: sampan policy ${name} update --help`, 2);
      }
      await change(call, name, ({ metadata }) => ({
        metadata: { ...metadata, ...given },
        ...(when !== undefined && { retention_schedule: parseSchedule(when).cron ?? "" }),
      }));
      if (name === "minimums") await warnOfEffects(call, given);
    },
  });
}

const ruleKinds = {
  immutable: {
    options: immutableRuleOptions,
    ruleOf: (options: RuleOptions) => immutableRuleOf(options).rule,
    example: "--tag 'v*'",
    defaults: "Add a tag immutability rule that new projects copy.",
    minimums: "Add a rule that makes tags immutable in every project. Proxy caches are exempt.",
  },
  retention: {
    options: ruleOptions.filter(({ flags }) => !/label|expiry/.test(flags)),
    ruleOf,
    example: "--last-pushed 10",
    defaults:
      "Add a retention rule that new projects copy. Their runs delete what no rule retains.",
    minimums: "Add a rule whose artifacts every retention policy keeps. It deletes nothing.",
  },
};

function ruleNoun(name: SystemPolicyName, kind: keyof typeof ruleKinds): Noun {
  const field = `${kind}_rules` as const;
  const row = ruleKinds[kind];
  const add = verb<RuleOptions>({
    name: "add",
    description: row[name],
    options: row.options,
    examples: [`sampan policy ${name} ${kind} add ${row.example}`],
    run: (call) =>
      change(call, name, (policy) => ({ [field]: [...policy[field], row.ruleOf(call.options)] })),
  });
  const remove = verb({
    name: "remove",
    words: { "<RULE>": "the rule's number, as `show` prints it" },
    description: "Remove a rule. The rules after it are renumbered.",
    examples: [`sampan policy ${name} ${kind} remove 1`],
    run: (call, text) =>
      change(call, name, (policy) => {
        const index = parseId(text, "rule number") - 1;
        if (index in policy[field]) return { [field]: policy[field].toSpliced(index, 1) };
        throw new CommandFailure(
          `the ${name} have no ${kind} rule ${index + 1}; see: sampan policy ${name} show`,
        );
      }),
  });
  const noun = kind === "immutable" ? "tag immutability" : kind;
  return { name: kind, description: `Add and remove ${noun} rules.`, verbs: [add, remove] };
}

function nounOf(name: SystemPolicyName, description: string): Noun {
  const showVerb = verb({
    name: "show",
    description: `Show the ${titles[name]}.`,
    examples: [`sampan policy ${name} show`],
    run: (call) => show(call, name),
  });
  const nouns = [ruleNoun(name, "immutable"), ruleNoun(name, "retention")];
  return { name, description, verbs: [showVerb, updateVerb(name)], nouns };
}

export const policyNoun: Noun = {
  name: "policy",
  description: "Set defaults and minimums for all projects.",
  verbs: [],
  nouns: [
    nounOf("defaults", "Set the policies that a new project starts with."),
    nounOf("minimums", "Set the policies that no project can weaken. They apply at once."),
  ],
};
