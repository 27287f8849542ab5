// `sampan preheat-policy`: rules that send a project's images to a P2P network before any pull.

import {
  type ApiPreheatPolicy,
  type ApiPreheatProvider,
  decodePreheatSettings,
  encodePreheatSettings,
  type PreheatSettings,
} from "@sampan/registry/schema";
import { CommandFailure } from "../../failure.ts";
import { rejectUnused } from "../../input.ts";
import { parsePreheatScope } from "../../preheat-scope.ts";
import { printList } from "../client/lists.ts";
import { patternOf } from "../client/patterns.ts";
import { confirm, printDone, yesOption } from "../client/results.ts";
import { countMatches } from "../client/rule-matches.ts";
import { append, type Call, type Noun, verb } from "../client/verb.ts";
import { parseTrigger } from "../replication/options.ts";
import { policyWords, preheatExecutionVerbs, preheatRoute, projectWord } from "./executions.ts";

type Policy = Partial<ApiPreheatPolicy>;

interface PolicyOptions {
  readonly repository?: string;
  readonly tag?: string;
  readonly label?: readonly string[];
  readonly models?: boolean;
  readonly trigger?: ReturnType<typeof parseTrigger>;
  readonly instance?: string;
  readonly scope?: string;
  readonly zone?: string;
  readonly description?: string;
  readonly enable?: boolean;
  readonly disable?: boolean;
}
const policyOptions = [
  {
    flags: "--repository <PATTERN>",
    means: "repositories, without the project (default: **)",
    parse: patternOf,
  },
  { flags: "--tag <PATTERN>", means: "tags, such as 'v*' (default: **)", parse: patternOf },
  {
    flags: "--label <NAME>",
    means: "only images with this label; repeatable, and '' clears it",
    parse: append,
    repeatable: true,
  },
  { flags: "--models", means: "also preheat AI models" },
  {
    flags: "--trigger <WHEN>",
    means: "manual (default), event, hourly, daily, weekly, or cron in UTC",
    parse: parseTrigger,
  },
  { flags: "--instance <NAME>", means: "the preheat instance, if not the default one" },
  {
    flags: "--scope <SCOPE>",
    means: "all (default), supernode or single_seed_peer",
    parse: parsePreheatScope,
  },
  { flags: "--zone <ZONE>", means: "only the nodes of this zone; built-in instance only" },
  { flags: "--description <TEXT>", means: "description of the policy" },
  { flags: "--disable", means: "disable the policy" },
];

const list = verb({
  name: "list",
  words: projectWord,
  description: "List the preheat policies of a project.",
  quiet: "the names",
  examples: ["sampan preheat-policy list team-a"],
  run: (call, project) =>
    printList(call, "GET /projects/:project/preheat/policies", {
      params: { project },
      plural: "preheat policies",
      name: (row) => row.name,
      columns: {
        NAME: (row) => row.name,
        IMAGES: (row) => imagesOf(decodePreheatSettings(row)),
        TRIGGER: (row) => triggerOf(decodePreheatSettings(row)),
        INSTANCE: (row) => row.provider_name,
        STATE: (row) => (row.enabled ? "enabled" : "disabled"),
      },
    }),
});

const imagesOf = ({ repository, tag, label, models }: PreheatSettings): string =>
  `${repository}:${tag}${label === "" ? "" : ` [${label}]`}${models ? " +models" : ""}`;
const triggerOf = ({ trigger, cron }: PreheatSettings): string =>
  trigger === "scheduled" ? cron : trigger.replace("_based", "");

const create = verb<PolicyOptions>({
  name: "create",
  words: policyWords,
  description: "Create a preheat policy.",
  options: policyOptions,
  examples: ["sampan preheat-policy create team-a releases --tag 'v*' --trigger event"],
  async run(call, project, name) {
    const defaults = { name, enabled: true, extra_attrs: '{"scope":"all_peers"}' };
    const policy = await changed(call, project, defaults);
    await call.server.demand("POST /projects/:project/preheat/policies", {
      params: { project },
      body: policy,
    });
    const { line, json } = await matchesOf(call, project, policy);
    printDone(call, {
      text: `created preheat policy ${name}${line}`,
      json: { project, name, ...json },
      name,
    });
  },
});

const update = verb<PolicyOptions>({
  name: "update",
  words: policyWords,
  description: "Update a preheat policy. Settings that you omit stay as they are.",
  options: [
    ...policyOptions,
    { flags: "--no-models", means: "preheat only images" },
    { flags: "--enable", means: "enable the policy" },
  ],
  examples: ["sampan preheat-policy update team-a releases --trigger daily"],
  async run(call, project, name) {
    const params = { project, policy: name };
    const { body: before } = await call.server.demand(`GET ${preheatRoute}`, { params });
    const policy = await changed(call, project, before);
    await call.server.demand(`PUT ${preheatRoute}`, { basedOn: before, params, body: policy });
    const { line, json } = await matchesOf(call, project, policy);
    printDone(call, {
      text: `updated preheat policy ${name}${line}`,
      json: { project, name, ...json },
    });
  },
});

const remove = verb<{ yes?: boolean }>({
  name: "delete",
  words: policyWords,
  description: "Delete a preheat policy. Preheated images stay in the caches.",
  options: [yesOption],
  examples: ["sampan preheat-policy delete team-a releases --yes"],
  async run(call, project, name) {
    const params = { project, policy: name };
    await call.server.demand(`GET ${preheatRoute}`, { params });
    await confirm(call, `The preheat policy ${name} and its history will be deleted.`);
    await call.server.demand(`DELETE ${preheatRoute}`, { params });
    printDone(call, { text: `deleted preheat policy ${name}`, json: { project, name } });
  },
});

export const preheatPolicyNoun: Noun = {
  name: "preheat-policy",
  description: "Preheat a project's images automatically.",
  verbs: [list, create, update, remove, ...preheatExecutionVerbs],
};

function matchesOf(
  call: Call,
  project: string,
  policy: Parameters<typeof decodePreheatSettings>[0],
) {
  const { repository, tag } = decodePreheatSettings(policy);
  return countMatches(call, project, { repositories: repository, tags: tag });
}

async function changed(call: Call<PolicyOptions>, project: string, before: Policy) {
  const { repository, tag, label, trigger, scope, zone, instance, enable, disable } = call.options;
  if (disable === true) rejectUnused({ "--enable": enable }, "with --disable");
  const old = decodePreheatSettings(before);
  const keepsInstance = instance === undefined && before.provider_id !== undefined;
  return {
    ...before,
    ...encodePreheatSettings({
      repository: repository ?? old.repository,
      tag: tag ?? old.tag,
      label: label?.join(",") ?? old.label,
      trigger: (trigger?.type as PreheatSettings["trigger"] | undefined) ?? old.trigger,
      cron: trigger?.trigger_settings?.cron ?? old.cron,
      scope: scope ?? old.scope,
      zone: zone ?? old.zone,
      clusterIds: old.clusterIds,
      models: call.options.models ?? old.models ?? false,
    }),
    provider_id: keepsInstance ? before.provider_id : await instanceId(call, project),
    description: call.options.description ?? before.description,
    enabled: disable === true ? false : (enable ?? before.enabled),
  };
}

/** A project's administrator may list the providers, but not the system's instances. */
async function instanceId({ server, options }: Call<PolicyOptions>, project: string) {
  const { body } = await server.demand("GET /projects/:project/preheat/providers", {
    params: { project },
  });
  const providers = body ?? [];
  // The API names a provider `VENDOR NAME`.
  const nameOf = ({ provider }: ApiPreheatProvider) => provider.slice(provider.indexOf(" ") + 1);
  const { instance } = options;
  const found = providers.find((each) => (instance ? nameOf(each) === instance : each.default));
  if (found !== undefined) return found.id;
  const problem = instance ? `preheat instance ${instance} not found` : "--instance is required";
  throw new CommandFailure(`${problem}; the instances are: ${providers.map(nameOf).join(", ")}`);
}
