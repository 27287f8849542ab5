// The routes of /api/v2.0/system/policies.

import { err, ok, type Result } from "@sampan/env";
import type { Reader, Snapshot } from "@sampan/kv/txn";
import {
  type ApiReply,
  type ApiRequest,
  type Context,
  commitFailed,
  failed,
  read,
  reply,
  requestActor,
  route,
  viaRoute,
} from "../../access/index.ts";
import {
  type ApiImmutableRule,
  type ApiProject,
  type ApiSystemPolicy,
  changeSystemPolicy,
  checkCron,
  findProject,
  type ImmutableRule,
  initialPolicySettings,
  type PolicySetting,
  type Project,
  type ProjectName,
  parseProjectName,
  readMetadata,
  readMinimums,
  readSystemPolicy,
  type SystemPolicy,
  type SystemPolicyName,
  systemPolicyNames,
  systemPolicySchema,
  withStoredVersions,
} from "../../base/index.ts";
import {
  apiRule as apiImmutableRule,
  findRuleProblem,
  hasSameSelectors,
  type RuleSelectors,
  ruleOf,
  selectorsOf,
} from "../../content/index.ts";
import { apiRule, hasOwnFields, parseRules } from "../../delivery/index.ts";

export const systemPolicyRoutes = systemPolicyNames.flatMap((name) => {
  const path = `/api/v2.0/system/policies/${name}` as const;
  const noun = name === "defaults" ? "PolicyDefaults" : "PolicyMinimums";
  return [
    route({
      operation: `sampanGet${noun}`,
      method: "GET",
      path,
      access: "user",
      schema: { reply: systemPolicySchema },
      handle: async (context) =>
        reply(200, apiPolicy(await read(context, (reader) => readSystemPolicy(reader, name)))),
    }),
    route({
      operation: `sampanUpdate${noun}`,
      method: "PUT",
      path,
      access: { system: "configuration:update" },
      audit: { resource: "system-policy", state: viaRoute(`sampanGet${noun}`) },
      schema: { body: systemPolicySchema },
      handle: (context, request) => update(context, request, name),
    }),
  ];
});

type Update = ApiRequest<unknown, unknown, ApiSystemPolicy>;

function apiPolicy({ metadata, immutability, retention, cron }: SystemPolicy): ApiSystemPolicy {
  return {
    metadata,
    immutable_rules: immutability.map(apiImmutableRule),
    retention_rules: retention.map(apiRule),
    retention_schedule: cron,
  };
}

/** Returns the project's field `minimums`, or no field if none apply. */
export async function apiMinimums(
  reader: Reader,
  { registryId }: Project,
): Promise<Pick<ApiProject, "minimums">> {
  const all = await readMinimums(reader);
  const immutability = all.immutability.filter(
    (rule) => !rule.disabled && registryId === undefined,
  );
  const retention = all.retention.filter((rule) => !rule.disabled);
  const count = Object.keys(all.metadata).length + immutability.length + retention.length;
  return count === 0 ? {} : { minimums: apiPolicy({ ...all, immutability, retention }) };
}

async function update(
  context: Context,
  request: Update,
  name: SystemPolicyName,
): Promise<ApiReply> {
  const by = requestActor(context, request.identity);
  const stored = await read(context, (reader) => readSystemPolicy(reader, name));
  const change = parseChange(request.body, stored, by.nowMs);
  if (!change.ok) return failed("bad-request", change.error);
  if (name === "minimums" && change.value.cron) {
    return failed("bad-request", "the minimums delete nothing, so they have no retention_schedule");
  }
  const problem = await read(context, (reader) => findPatternProblem(reader, name, change.value));
  if (problem !== null) return failed("bad-request", problem);
  const changed = await changeSystemPolicy(context.store, name, change.value, by);
  return changed.ok ? reply(200, null) : commitFailed(changed.error);
}

function parseChange(
  body: ApiSystemPolicy,
  stored: SystemPolicy,
  nowMs: number,
): Result<Partial<SystemPolicy>, string> {
  const fields = Object.keys(systemPolicySchema.properties);
  if (Object.keys(body).some((field) => !fields.includes(field))) {
    return err(`a system policy has only the fields ${fields.join(", ")}`);
  }
  const metadata = body.metadata && parseMetadata(body.metadata);
  if (metadata?.ok === false) return metadata;
  const immutability = body.immutable_rules && parseImmutability(body.immutable_rules);
  if (immutability?.ok === false) return immutability;
  const given = body.retention_rules?.map((rule) => ({ ...rule, id: 0 }));
  const retention = given && parseRules(withStoredVersions(given, stored.retention.map(apiRule)));
  if (retention?.ok === false) return err(retention.error.message);
  if (retention?.value.some(hasOwnFields)) {
    return err("a retention rule for all projects cannot use labels or expiry");
  }
  const schedule = body.retention_schedule?.trim();
  const checked = schedule ? checkCron(schedule, nowMs) : undefined;
  if (checked?.ok === false) return err(checked.error.message);
  return ok({
    ...(metadata && { metadata: metadata.value }),
    ...(immutability && { immutability: immutability.value }),
    ...(retention && { retention: retention.value }),
    ...(schedule !== undefined && { cron: checked?.value.cron ?? "" }),
  });
}

function parseMetadata(given: SystemPolicy["metadata"]): Result<SystemPolicy["metadata"], string> {
  const metadata: Record<string, string> = {};
  for (const [key, text] of Object.entries(given)) {
    if (!Object.hasOwn(initialPolicySettings, key)) {
      const keys = Object.keys(initialPolicySettings).join(", ");
      return err(`metadata ${key.slice(0, 64)} cannot be set for all projects; use ${keys}`);
    }
    const parsed = readMetadata(key, text, false);
    if (!parsed.ok) return parsed;
    const { value } = parsed;
    if (value !== null && value !== initialPolicySettings[key as PolicySetting])
      metadata[key] = value;
  }
  return ok(metadata);
}

function parseImmutability(given: readonly ApiImmutableRule[]): Result<ImmutableRule[], string> {
  const rules: ImmutableRule[] = [];
  for (const each of given) {
    const id = rules.length + 1;
    const rule = ruleOf(each);
    if (!rule.ok) return err(`immutability rule ${id}: ${rule.error}`);
    const same = rules.find((other) =>
      hasSameSelectors(selectorsOf(other), selectorsOf(rule.value)),
    );
    if (same) return err(`immutability rule ${id} is the same as rule ${same.id}`);
    rules.push({ ...rule.value, id });
  }
  return ok(rules);
}

/** Checks the patterns of the new rules, as a project would. */
async function findPatternProblem(
  reader: Snapshot,
  name: SystemPolicyName,
  change: Partial<SystemPolicy>,
): Promise<string | null> {
  const rulesOf = ({ immutability = [], retention = [] }: typeof change): RuleSelectors[] => [
    ...immutability.map(selectorsOf),
    ...retention,
  ];
  const stored = rulesOf(await readSystemPolicy(reader, name));
  for (const rule of rulesOf(change)) {
    if (stored.some((each) => hasSameSelectors(each, rule))) continue;
    // A pattern that starts with a project's name is a mistake, which that project's check finds.
    const prefix = parseProjectName(rule.repositories[0]?.pattern.split("/")[0] ?? "");
    const project =
      (prefix && (await findProject(reader, prefix))?.name) ?? ("library" as ProjectName);
    const problem =
      (await findRuleProblem(reader, project, { ...rule, tags: [] })) ??
      (await findRuleProblem(reader, null, { ...rule, repositories: [] }));
    if (problem !== null) return problem;
  }
  return null;
}
