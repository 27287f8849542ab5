// Stores the defaults and the minimums, each as one setting.

import { ok, type Result } from "@sampan/env";
import type { Reader, Store } from "@sampan/kv/txn";
import type { ProjectName } from "../../core/project-name.ts";
import { createOutbox } from "../../events/outbox.ts";
import { type CommitFailure, runTransaction } from "../../meta/outcome.ts";
import { setting } from "../../meta/table.ts";
import {
  initialPolicySettings,
  type PolicySetting,
  projectSetting,
} from "../../schema/project-settings.ts";
import { isEnforced, type SystemPolicyName } from "../../schema/system-policy.ts";
import { findProject, type Project, type ProjectMetadata } from "../projects/projects.store.ts";
import { strictestPolicy, strictestProjectPolicy } from "../projects/tables.store.ts";
import { allTagsRule, type ImmutableRule, type Rule } from "./rules.core.ts";

export interface SystemPolicy {
  /** Only the settings that differ from `initialPolicySettings`. */
  readonly metadata: Readonly<Record<string, string>>;
  readonly immutability: readonly ImmutableRule[];
  readonly retention: readonly Rule[];
  /** The schedule of the default retention policy, or empty. */
  readonly cron: string;
}

const empty: SystemPolicy = { metadata: {}, immutability: [], retention: [], cron: "" };

const strictest: SystemPolicy = {
  ...empty,
  metadata: strictestPolicy,
  immutability: [{ id: 1, ...allTagsRule }],
};
const everything = [{ pattern: "**", excludes: false, untagged: true }];
const retainAll: Rule = {
  id: 1,
  priority: 0,
  disabled: false,
  template: "always",
  amount: 0,
  repositories: everything,
  tags: everything,
};

export const policyMinimums = setting<SystemPolicy>("policy-minimums", {
  name: "the minimum policies of all projects",
  repair: () => ({ ...strictest, retention: [retainAll] }),
});

export const policyDefaults = setting<SystemPolicy>("policy-defaults", {
  name: "the default policies of new projects",
  repair: () => ({ ...strictest, metadata: strictestProjectPolicy }),
});

const policies = { minimums: policyMinimums, defaults: policyDefaults };

export async function readSystemPolicy(
  reader: Reader,
  name: SystemPolicyName,
): Promise<SystemPolicy> {
  return (await policies[name].get(reader, null)) ?? empty;
}

export const readMinimums = (reader: Reader) => readSystemPolicy(reader, "minimums");

/** Returns the project as pull checks need it: with its `minimum`, if the system has one. */
export async function effectiveProject(reader: Reader, project: Project): Promise<Project> {
  return withMinimums(project, await readMinimums(reader));
}

/** Like `effectiveProject`, but it reads the project in the same round trip. */
export async function findEffectiveProject(
  reader: Reader,
  name: ProjectName,
): Promise<Project | null> {
  const [project, minimums] = await Promise.all([findProject(reader, name), readMinimums(reader)]);
  return project && withMinimums(project, minimums);
}

function withMinimums(project: Project, { metadata }: SystemPolicy): Project {
  if (Object.keys(metadata).length === 0) return project;
  return { ...project, minimum: { ...project, metadata: minimumFor(metadata, project.metadata) } };
}

/** Returns the metadata of the minimum policy. It has the project's exemptions only if it allows them. */
function minimumFor(minimums: ProjectMetadata, own: ProjectMetadata): ProjectMetadata {
  const metadata: Record<string, string> = { ...initialPolicySettings, ...minimums };
  for (const key of ["prevent_vul_vex", "reuse_sys_cve_allowlist"] as const) {
    if (key in minimums) metadata[key] = own[key] ?? initialPolicySettings[key];
  }
  return metadata;
}

/** Returns true if the project or the minimums turn the setting on. */
export async function isOnFor(
  reader: Reader,
  name: ProjectName,
  key: PolicySetting,
): Promise<boolean> {
  const [project, minimums] = await Promise.all([findProject(reader, name), readMinimums(reader)]);
  if (project === null) return false;
  return projectSetting(project.metadata, key) === true || isEnforced(minimums, key);
}

export function changeSystemPolicy(
  store: Store,
  name: SystemPolicyName,
  change: Partial<SystemPolicy>,
  { actor, nowMs }: { readonly actor: string; readonly nowMs: number },
): Promise<Result<null, CommitFailure>> {
  return runTransaction<null, never>(store, async (transaction) => {
    const before = await readSystemPolicy(transaction, name);
    const after = { ...before, ...change };
    const text = describeChange(before, after);
    if (text === "") return ok(null);
    policies[name].put(transaction, null, after);
    const event = { resource: "system-policy", operation: "update", project: null } as const;
    const outbox = createOutbox(transaction, { actor, occurredMs: nowMs });
    outbox.add({ type: "managed", ...event, name: `${name}: ${text}` });
    return ok(null);
  });
}

const describedCharsMax = 400;

function describeRule(rule: ImmutableRule | Rule): string {
  const patterns = [rule.repositories, rule.tags].map((side) =>
    [side]
      .flat()
      .map(({ pattern, excludes }) => (excludes ? `!${pattern}` : pattern))
      .join("&"),
  );
  const criterion = "template" in rule ? ` ${rule.template}(${rule.amount})` : "";
  return patterns.join(":") + criterion + (rule.disabled ? " disabled" : "");
}

function describeChange(before: SystemPolicy, after: SystemPolicy): string {
  const settings = Object.keys({ ...before.metadata, ...after.metadata })
    .filter((key) => before.metadata[key] !== after.metadata[key])
    .map((key) => `${key}=${after.metadata[key] ?? "default"}`);
  const rules = (["immutability", "retention"] as const)
    .filter((kind) => JSON.stringify(before[kind]) !== JSON.stringify(after[kind]))
    .map(
      (kind) =>
        `${kind}_rules=[${after[kind].map(describeRule).join(", ").slice(0, describedCharsMax)}]`,
    );
  const schedule = before.cron === after.cron ? [] : [`retention_schedule=${after.cron || "none"}`];
  return [...settings, ...rules, ...schedule].join(" ");
}
