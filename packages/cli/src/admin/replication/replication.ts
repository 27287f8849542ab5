// `sampan replication`: manages policies and shows their lag. executions.ts runs them.

import { formatBytes } from "@sampan/env/parse";
import type {
  ApiReplicationFilter,
  ApiReplicationPolicy,
  ApiReplicationPolicyRequest,
} from "@sampan/registry/schema";
import { ruleMatchesQuery } from "@sampan/registry/schema";
import { CommandFailure } from "../../failure.ts";
import { printList } from "../client/lists.ts";
import { markNotes } from "../client/patterns.ts";
import { confirm, printDone, printObject, yesOption } from "../client/results.ts";
import { countMatches } from "../client/rule-matches.ts";
import { wholeSeconds } from "../client/times.ts";
import { type Call, type Noun, verb } from "../client/verb.ts";
import { executionVerbs } from "./executions.ts";
import { findEndpoint, findPolicy, policyWord } from "./lookup.ts";
import { applyOptions, type PolicyOptions, policyOptions, remoteOf } from "./options.ts";

const patternNotes = `In a pattern, * matches within one path level, ** matches across levels, and
{a,b} matches either. Quote patterns, so that the shell does not expand them.
${markNotes}`;

const create = verb<PolicyOptions>({
  name: "create",
  words: { "<NAME>": "the name of the policy" },
  description: "Create a replication policy. Pass --to to push, or --from to pull.",
  options: policyOptions,
  quiet: "the ID",
  notes: `The default trigger is manual. A policy with --trigger event copies the existing
artifacts at once, and then every change.

${patternNotes}`,
  examples: [
    "sampan replication create to-eu --to eu --trigger event --deletion",
    "sampan replication create releases --to prod --repository 'team/**' --tag 'v*'",
    "sampan replication create base --from hub --repository alpine --trigger daily",
  ],
  async run(call, name) {
    const fields = applyOptions({ name, override: true, enabled: true }, call.options);
    const registries = await registriesOf(call);
    if (registries === null) {
      throw new CommandFailure("pass --to REGISTRY to push, or --from REGISTRY to pull", 2);
    }
    const body = { ...fields, ...registries };
    const { headers } = await call.server.demand("POST /replication/policies", { body });
    const id = Number(headers.get("location")?.split("/").at(-1));
    const { line, json } = await matchesOf(call, body);
    const text = `created replication policy ${name}; ${nextStep(id, body)}${line}`;
    printDone(call, { text, json: { id, ...body, ...json }, name: id });
  },
});

/** Any policy can have the flag, but it takes effect only in an event-based one that pushes. */
function deletes({
  deletion,
  trigger,
  dest_registry: target,
}: ApiReplicationPolicyRequest): boolean {
  return Boolean(deletion && trigger?.type === "event_based" && target?.id);
}

/** The tags of a remote source are not counted, because listing them may take minutes. */
function matchesOf(call: Call, { dest_registry: target, filters }: ApiReplicationPolicyRequest) {
  const selections = (type: string) =>
    (filters ?? [])
      .filter((filter) => filter.type === type)
      .map(({ value, decoration }) => ({
        pattern: `${value}`,
        excludes: decoration === "excludes",
      }));
  const rule = { repositories: selections("name"), tags: selections("tag") };
  return countMatches(call, null, target?.id ? ruleMatchesQuery(rule) : null);
}

function nextStep(id: number, policy: ApiReplicationPolicyRequest): string {
  const word = /^\w[\w.-]*$/.test(policy.name ?? "") ? policy.name : id;
  if (policy.enabled !== true) return `enable it with: sampan replication update ${word} --enable`;
  if (policy.trigger?.type === "event_based") return "follow it with: sampan replication status";
  return `run it now with: sampan replication run ${word}`;
}

async function registriesOf({ server, options }: Call<PolicyOptions>) {
  const remote = remoteOf(options);
  if (remote === null) return null;
  const { id } = await findEndpoint(server, remote.registry);
  return remote.isPush
    ? { src_registry: { id: 0 }, dest_registry: { id } }
    : { src_registry: { id }, dest_registry: { id: 0 } };
}

const list = verb({
  name: "list",
  description: "List replication policies.",
  quiet: "the names",
  examples: ["sampan replication list"],
  run: (call) =>
    printList(call, "GET /replication/policies", {
      plural: "replication policies",
      name: ({ name }) => name,
      columns: {
        ID: ({ id }) => id,
        NAME: ({ name }) => name,
        DIRECTION: directionOf,
        TRIGGER: triggerOf,
        FILTERS: ({ filters = [], platforms = [] }) =>
          [...filters.map(filterText), ...platforms].join("; "),
        STATE: ({ enabled }) => (enabled === true ? "enabled" : "disabled"),
      },
    }),
});

type Policy = Partial<ApiReplicationPolicy>;

function directionOf({ src_registry: source, dest_registry: target }: Policy): string {
  return target?.id ? `push to ${target.name}` : `pull from ${source?.name}`;
}

function triggerOf({ trigger }: Policy): string | undefined {
  if (trigger?.type === "scheduled") return trigger.trigger_settings?.cron;
  return trigger?.type === "event_based" ? "event" : "manual";
}

function filterText({ type, value, decoration }: ApiReplicationFilter): string {
  const subject = type === "name" ? "repository" : type;
  return `${decoration === "excludes" ? "not " : ""}${subject} ${[value].flat().join(" and ")}`;
}

const show = verb({
  name: "show",
  words: policyWord,
  description: "Show a replication policy.",
  examples: ["sampan replication show to-eu"],
  async run(call, given) {
    const policy = await findPolicy(call.server, given);
    const { dest_namespace: namespace, dest_namespace_replace_count: levels, speed = 0 } = policy;
    const yesOrNo = (flag: boolean | undefined) => (flag === true ? "yes" : "no");
    const flatten = levels === -1 ? "all" : levels;
    printObject(call, {
      title: policy.name,
      facts: {
        id: policy.id,
        direction: directionOf(policy),
        trigger: triggerOf(policy),
        enabled: yesOrNo(policy.enabled),
        filters: policy.filters?.map(filterText).join("; ") || "none",
        platforms: policy.platforms?.join(", "),
        namespace,
        flatten: namespace ? flatten : undefined,
        deletion: yesOrNo(policy.deletion),
        override: yesOrNo(policy.override),
        speed: speed > 0 ? `${formatBytes(speed * 1024)}/s` : "unlimited",
        chunked: yesOrNo(policy.copy_by_chunk),
        "single active": yesOrNo(policy.single_active_replication),
        created: wholeSeconds(policy.creation_time),
        description: policy.description,
      },
      json: policy,
    });
  },
});

/** The options that every verb has. They change nothing in a policy. */
const sharedOptions = new Set(["url", "user", "passwordStdin", "json"]);

const update = verb<PolicyOptions & { name?: string }>({
  name: "update",
  words: policyWord,
  description: "Update a replication policy. Options that you omit keep their values.",
  options: [
    { flags: "--name <NAME>", means: "new name" },
    ...policyOptions,
    { flags: "--enable", means: "enable the policy" },
  ],
  notes: `An empty value, such as --tag '', removes a filter or the namespace.

${patternNotes}`,
  examples: [
    "sampan replication update to-eu --rate-limit 10MiB/s",
    "sampan replication update to-eu --disable",
  ],
  async run(call, given) {
    if (Object.keys(call.options).every((option) => sharedOptions.has(option))) {
      throw new CommandFailure("nothing to update: see sampan replication update --help", 2);
    }
    const before = await findPolicy(call.server, given);
    const name = call.options.name ?? before.name;
    const body = { ...applyOptions(before, call.options), ...(await registriesOf(call)), name };
    if (deletes(body) && !deletes(before) && call.options.deletion === undefined) {
      throw new CommandFailure(
        "the policy would start to replicate deletions: pass --deletion or --no-deletion",
        2,
      );
    }
    await call.server.demand("PUT /replication/policies/:policy", {
      basedOn: before,
      params: { policy: before.id },
      body,
    });
    const { line, json } = await matchesOf(call, body);
    const text = `updated replication policy ${name}${line}`;
    printDone(call, { text, json: { id: before.id, name, ...json } });
  },
});

const remove = verb<{ yes?: boolean }>({
  name: "delete",
  words: policyWord,
  description: "Delete a replication policy. The artifacts that it copied remain.",
  options: [yesOption],
  examples: ["sampan replication delete to-eu --yes"],
  async run(call, given) {
    const { id, name } = await findPolicy(call.server, given);
    await confirm(call, `The replication policy ${name} and its history will be deleted.`);
    await call.server.demand("DELETE /replication/policies/:policy", { params: { policy: id } });
    printDone(call, { text: `deleted replication policy ${name}`, json: { id, name } });
  },
});

const status = verb({
  name: "status",
  words: { "[POLICY]": "the name or ID of a policy; default: all" },
  description: "Show how far each destination is behind, and the last error.",
  notes: `PENDING   changed tags and digests that have not been replicated yet
FAILING   how many of them have failed; --json lists the first 20
UNREAD    events for the policy that it has not read yet
LAG       age of the oldest pending change`,
  examples: ["sampan replication status", "sampan replication status to-eu --json"],
  async run(call, given?: string) {
    const policy = given === undefined ? undefined : await findPolicy(call.server, given);
    await printList(call, "GET /replication/status", {
      query: { policy_id: policy?.id },
      plural: "replication policies",
      name: ({ name }) => name,
      columns: {
        POLICY: ({ name }) => name,
        STATE: ({ state }) => state?.replaceAll("_", " "),
        PENDING: ({ pending }) => pending,
        FAILING: ({ failing }) => failing,
        UNREAD: ({ unread_events }) => unread_events,
        LAG: ({ lag_seconds = 0 }) => lagText(lag_seconds),
        "LAST RUN": ({ last_execution }) => wholeSeconds(last_execution?.start_time),
        "LAST ERROR": ({ last_error }) => last_error,
      },
    });
  },
});

function lagText(seconds: number): string {
  if (seconds < 120) return `${seconds} s`;
  return seconds < 7200 ? `${Math.floor(seconds / 60)} min` : `${Math.floor(seconds / 3600)} h`;
}

export const replicationNoun: Noun = {
  name: "replication",
  description: "Replicate artifacts to and from other registries.",
  verbs: [list, create, show, update, remove, status, ...executionVerbs],
};
