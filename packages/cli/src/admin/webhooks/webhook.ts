// `sampan webhook`: sends events to HTTP, Slack and Teams targets.

import type { BodyOf } from "@sampan/registry/api";
import type { ApiWebhookPolicy, ApiWebhookTarget } from "@sampan/registry/schema";
import { CommandFailure } from "../../failure.ts";
import { rejectUnused } from "../../input.ts";
import { createdId, parseId } from "../client/executions.ts";
import { printList } from "../client/lists.ts";
import { confirm, printDone, printObject, yesOption } from "../client/results.ts";
import { type Noun, verb } from "../client/verb.ts";
import { deliveryVerbs } from "./deliveries.ts";
import { findWebhook, systemOwner, webhookOwner, webhookWords } from "./lookup.ts";
import {
  eventName,
  eventNotes,
  eventOption,
  eventSummary,
  eventsFor,
  formatOf,
  type TargetOptions,
  targetOf,
  targetOptions,
  targetResetOptions,
} from "./options.ts";

type Target = NonNullable<BodyOf<"POST /system/webhook/policies">["targets"]>[number];

interface PolicyOptions extends TargetOptions {
  readonly event?: readonly string[];
  readonly description?: string;
  readonly disable?: boolean;
}
const policyOptions = [
  { flags: "--description <TEXT>", means: "description of the webhook" },
  { flags: "--disable", means: "disable the webhook" },
];
const addressWords = { ...webhookWords, "<ADDRESS>": "the URL of the target" } as const;

const list = verb({
  name: "list",
  words: { "<PROJECT>": "the project" },
  description: "List the webhooks of a project.",
  quiet: "the names",
  examples: ["sampan webhook list team-a"],
  run(call, project) {
    const { route, params } = webhookOwner(project);
    return printList(call, `GET ${route}/webhook/policies`, {
      params,
      plural: `webhooks in ${project}`,
      name: (row) => row.name,
      columns: {
        NAME: (row) => row.name,
        STATE: stateOf,
        WAITING: ({ targets = [] }) => targets.reduce((sum, each) => sum + (each.backlog ?? 0), 0),
        EVENTS: (row) => eventSummary(row.event_types ?? []),
        // The path of a URL often holds a token, so only `show` prints it.
        TARGETS: (row) => row.targets?.map(({ address }) => URL.parse(address)?.host).join(","),
      },
    });
  },
});

function stateOf({ enabled, targets = [] }: Partial<ApiWebhookPolicy>): string {
  if (!enabled) return "disabled";
  return targets.some((target) => target.last_error) ? "failing" : "enabled";
}

const show = verb({
  name: "show",
  words: webhookWords,
  description: "Show a webhook and the delivery state of each target.",
  examples: ["sampan webhook show team-a deploy"],
  async run(call, project, name) {
    const { policy } = await findWebhook(call, project, name);
    const facts = {
      description: policy.description,
      state: stateOf(policy),
      events: policy.event_types.map(eventName).join(", "),
    };
    printObject(call, { title: `webhook ${name} of ${project}`, facts, json: policy });
    if (call.options.json === true) return;
    for (const [index, target] of policy.targets.entries()) {
      printObject(call, { title: `target ${index + 1}`, facts: targetFacts(target), json: target });
    }
  },
});

function targetFacts(target: ApiWebhookTarget) {
  return {
    address: target.address,
    format: formatOf(target),
    signed: target.has_secret ? "yes" : "no",
    "auth header": target.has_auth_header ? "set" : "none",
    certificate: target.skip_cert_verify ? "not verified" : undefined,
    waiting: target.backlog,
    dropped: target.dropped || undefined,
    "last error": target.last_error,
  };
}

const create = verb<PolicyOptions>({
  name: "create",
  words: addressWords,
  description: "Create a webhook with one target.",
  options: [
    eventOption("an event to send; repeatable (default: push)"),
    ...targetOptions,
    ...policyOptions,
  ],
  notes: `${eventNotes}

The server refuses loopback, link-local and private addresses, unless its
webhookAllow setting (SAMPAN_WEBHOOK_ALLOW) lists their network.`,
  examples: [
    "sampan webhook create team-a deploy https://ci.test/hook --secret-file key",
    "sampan webhook create team-a chat https://chat.test/T1 --format teams",
  ],
  async run(call, project, name, address) {
    const { description, disable } = call.options;
    const event = eventsFor(project, call.options.event ?? ["PUSH_ARTIFACT"]);
    const targets = [await targetOf(call.options, address)];
    const body = { name, description, targets, event_types: event, enabled: disable !== true };
    const { route, params } = webhookOwner(project);
    const id = createdId(
      await call.server.demand(`POST ${route}/webhook/policies`, { params, body }),
    );
    const text = `created webhook ${name} for these events: ${event.map(eventName).join(", ")}`;
    printDone(call, { text, json: { project, name, id } });
  },
});

const update = verb<PolicyOptions & { address?: string; target?: string; enable?: boolean }>({
  name: "update",
  words: webhookWords,
  description: "Update a webhook. Settings that you omit stay as they are.",
  options: [
    eventOption("an event to send; repeatable, and replaces the list"),
    { flags: "--target <N>", means: "the target to change, if there are several" },
    { flags: "--address <URL>", means: "new URL; pass the secret and the header again" },
    ...targetOptions,
    ...targetResetOptions,
    ...policyOptions,
    { flags: "--enable", means: "enable the webhook" },
  ],
  notes: eventNotes,
  examples: ["sampan webhook update team-a deploy --event push --event delete"],
  async run(call, project, name) {
    const { options } = call;
    const { address, event, description, enable, disable } = options;
    if (disable === true) rejectUnused({ "--enable": enable }, "with --disable");
    const { format, secretFile, authHeaderFile, insecure, secret, authHeader } = options;
    const changesTarget =
      isAnyGiven(address, format, secretFile, authHeaderFile, insecure) || !secret || !authHeader;
    if (!changesTarget) {
      rejectUnused({ "--target": options.target }, "without an option that changes a target");
      if (!isAnyGiven(event, description, enable, disable)) {
        throw new CommandFailure("nothing to update; see: sampan webhook update --help", 2);
      }
    }

    const { route, params, policy } = await findWebhook(call, project, name);
    const targets: Target[] = [...policy.targets];
    // A webhook has no target after the repair of its record.
    if (targets.length === 0 && address !== undefined)
      targets.push(await targetOf(options, address));
    else if (changesTarget) {
      const { index, target } = chooseTarget(policy, options.target);
      targets[index] = await targetOf(options, address ?? target.address, target);
    }
    await call.server.demand(`PUT ${route}`, {
      basedOn: policy,
      params,
      body: {
        ...policy,
        targets,
        event_types: eventsFor(project, event ?? policy.event_types),
        description: description ?? policy.description,
        enabled: disable === true ? false : (enable ?? policy.enabled),
      },
    });
    printDone(call, { text: `updated webhook ${name}`, json: { project, name } });
  },
});

function isAnyGiven(...values: unknown[]): boolean {
  return values.some((value) => value !== undefined);
}

function chooseTarget({ name, targets }: ApiWebhookPolicy, text: string | undefined) {
  if (text === undefined && targets.length > 1) {
    const problem = `webhook ${name} has ${targets.length} targets`;
    throw new CommandFailure(`${problem}; choose one with --target`, 2);
  }
  const index = parseId(text ?? "1", "target number") - 1;
  const target = targets[index];
  if (target !== undefined) return { index, target };
  throw new CommandFailure(`webhook ${name} has no target ${index + 1}; it has ${targets.length}`);
}

const remove = verb<{ yes?: boolean }>({
  name: "delete",
  words: webhookWords,
  description: "Delete a webhook, its history and its waiting deliveries.",
  options: [yesOption],
  examples: ["sampan webhook delete team-a deploy --yes"],
  async run(call, project, name) {
    const { route, params } = await findWebhook(call, project, name);
    await confirm(call, `The webhook ${name}, its history and its backlog will be deleted.`);
    await call.server.demand(`DELETE ${route}`, { params });
    printDone(call, { text: `deleted webhook ${name}`, json: { project, name } });
  },
});

const addTarget = verb<TargetOptions>({
  name: "add",
  words: addressWords,
  description: "Add a target to a webhook.",
  options: targetOptions,
  examples: ["sampan webhook target add team-a deploy https://eu.ci.test/hook"],
  async run(call, project, name, address) {
    const { route, params, policy } = await findWebhook(call, project, name);
    const targets = [...policy.targets, await targetOf(call.options, address)];
    await call.server.demand(`PUT ${route}`, {
      basedOn: policy,
      params,
      body: { ...policy, targets },
    });
    const text = `added target ${targets.length} to webhook ${name}`;
    printDone(call, { text, json: { project, name, target: targets.length } });
  },
});

const removeTarget = verb<{ yes?: boolean }>({
  name: "remove",
  words: { ...webhookWords, "<N>": "the target's number, as `show` prints it" },
  description: "Remove a target and its waiting deliveries.",
  options: [yesOption],
  examples: ["sampan webhook target remove team-a deploy 2 --yes"],
  async run(call, project, name, number) {
    const { route, params, policy } = await findWebhook(call, project, name);
    const { index, target } = chooseTarget(policy, number);
    if (policy.targets.length === 1) {
      throw new CommandFailure(
        `cannot remove the only target of webhook ${name}; disable or delete the webhook instead`,
      );
    }
    await confirm(call, `The target ${target.address} and its backlog will be removed.`);
    await call.server.demand(`PUT ${route}`, {
      basedOn: policy,
      params,
      body: { ...policy, targets: policy.targets.toSpliced(index, 1) },
    });
    const text = `removed target ${index + 1} from webhook ${name}`;
    printDone(call, { text, json: { project, name, target: index + 1 } });
  },
});

const projectNoun: Noun = {
  name: "webhook",
  description: "Send a project's events to other services.",
  verbs: [list, show, create, update, remove, ...deliveryVerbs],
  nouns: [
    { name: "target", description: "Add and remove targets.", verbs: [addTarget, removeTarget] },
  ],
};

/** Returns the same commands without their first argument, the project. */
function forSystem({ verbs, nouns = [], ...noun }: Noun): Noun {
  return {
    ...noun,
    nouns: nouns.map(forSystem),
    verbs: verbs.map((row) => ({
      ...row,
      words: Object.fromEntries(Object.entries(row.words ?? {}).slice(1)),
      description: row.description.replace("a project", "the system"),
      examples: row.examples.map((line) =>
        line.replace(/webhook (.*?) team-a/, "webhook system $1"),
      ),
      run: (call, ...words) => row.run(call, systemOwner, ...words),
    })),
  };
}

const systemNoun: Noun = {
  ...forSystem(projectNoun),
  name: "system",
  description: "Send the events of all projects, system robots and backups. For administrators.",
};

export const webhookNoun: Noun = {
  ...projectNoun,
  nouns: [...(projectNoun.nouns ?? []), systemNoun],
};
