// Reads, saves and describes the retention policy of a project.

import {
  type ApiRetentionPolicy,
  type ApiRetentionRule,
  type ApiSavedRetention,
  decodeRetentionRule,
  emptyRetentionPolicy,
  preferEmptied,
  type RetentionRuleSettings,
  type RetentionSelection,
} from "@sampan/registry/schema";
import { CommandFailure } from "../../failure.ts";
import { printable } from "../../output.ts";
import type { Call } from "../client/verb.ts";

export const projectWord = { "<PROJECT>": "the project" } as const;

/** Returns an empty policy without an id if the project has none. */
export async function readPolicy({ server }: Call, name: string): Promise<ApiRetentionPolicy> {
  const { body: project } = await server.demand("GET /projects/:project", {
    params: { project: name },
  });
  const id = project.metadata["retention_id"];
  if (!id) return emptyRetentionPolicy(project.project_id);
  return (await server.demand("GET /retentions/:policy", { params: { policy: id } })).body;
}

export async function requirePolicy(call: Call, project: string): Promise<ApiRetentionPolicy> {
  const policy = await readPolicy(call, project);
  if (policy.id !== undefined) return policy;
  throw new CommandFailure(
    `project ${project} has no retention policy; add a rule with: ` +
      `sampan retention add ${project} --last-pushed 10`,
  );
}

/** Returns the fields for the command's JSON. */
export async function savePolicy(
  { server, terminal }: Call,
  basedOn: ApiRetentionPolicy,
  change: Partial<ApiRetentionPolicy>,
): Promise<Partial<ApiSavedRetention>> {
  const policy = { ...basedOn, ...change };
  const { headers, body } =
    policy.id === undefined
      ? await server.demand("POST /retentions", { body: policy, headers: preferEmptied })
      : await server.demand("PUT /retentions/:policy", {
          basedOn,
          params: { policy: policy.id },
          body: policy,
          headers: preferEmptied,
        });
  const saved: Partial<ApiSavedRetention> = body ?? {};
  // The server's warnings have been printed, but a header has room for only some names.
  const named = new Set(headers.get("warning")?.split(/[ ,"]/));
  const rest = saved.emptied_repositories?.filter((name) => !named.has(name)) ?? [];
  if (rest.length > 0) {
    terminal.err(`warning: retention: a run would also empty ${printable(rest.join(", "))}\n`);
  }
  return saved;
}

/** Describes a rule, such as `retain the 10 most recently pushed (repositories **; tags v*)`. */
export function ruleText(rule: ApiRetentionRule): string {
  const settings = decodeRetentionRule(rule);
  const repositories = selectionText(settings.repositories);
  const tags = `${selectionText(settings.tags)}${settings.untagged ? ", and untagged" : ""}`;
  const { labels, excludeLabels, expiry, versions } = settings;
  const conditions = [
    `repositories ${repositories}`,
    `tags ${tags}`,
    labels && `labels ${labels.join(" and ")}`,
    excludeLabels && `except labels ${excludeLabels.join(" and ")}`,
    expiry && "those with an expiry until then",
    versions === "strict" && "only X.Y.Z is a version",
  ];
  return `retain ${retainedText(settings)} (${conditions.filter(Boolean).join("; ")})`;
}

export function immutableRuleText(rule: ApiRetentionRule): string {
  const { repositories, tags } = decodeRetentionRule(rule);
  return `make immutable (repositories ${selectionText(repositories)}; tags ${selectionText(tags)})`;
}

/** Prints the rules that the system adds to the project's, unless the output is for a program. */
export async function noteMinimums(
  { server, terminal, options }: Call,
  project: string,
  field: "immutable_rules" | "retention_rules",
): Promise<void> {
  if (options.json === true || options.quiet === true) return;
  const { ok, body } = await server.ask("GET /projects/:project", { params: { project } });
  const textOf = field === "immutable_rules" ? immutableRuleText : ruleText;
  for (const rule of (ok && body.minimums?.[field]) || []) {
    terminal.out(`minimum for all projects: ${printable(textOf(rule))}\n`);
  }
}

function retainedText({ template, amount }: RetentionRuleSettings): string {
  const days = `in the last ${counted(amount, "day")}`;
  return {
    latestPushedK: `the ${amount} most recently pushed`,
    latestPulledN: `the ${amount} most recently pulled`,
    latestActiveK: `the ${amount} most recently pushed or pulled`,
    latestVersionK: `the ${counted(amount, "highest version")}`,
    nDaysSinceLastPush: `those pushed ${days}`,
    nDaysSinceLastPull: `those pulled ${days}`,
    lastXDays: `those pushed ${days}`,
    always: "all",
  }[template];
}

function selectionText(selections: readonly RetentionSelection[]): string {
  return selections
    .map(({ pattern, excludes }) => (excludes ? `except ${pattern}` : pattern))
    .join(" and ");
}

export function counted(count: number, noun: string): string {
  return `${count} ${noun}${count === 1 ? "" : "s"}`;
}
