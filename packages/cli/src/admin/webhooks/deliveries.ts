// The verbs of `sampan webhook` that list, inspect, repeat and skip deliveries. Harbor's API calls
// a delivery an execution.

import type { ApiWebhookExecution } from "@sampan/registry/schema";
import { CommandFailure } from "../../failure.ts";
import { invalidValue } from "../../input.ts";
import { createdId, parseId, stateOf } from "../client/executions.ts";
import { printList } from "../client/lists.ts";
import { conditions } from "../client/paths.ts";
import { confirm, printDone, printObject, yesOption } from "../client/results.ts";
import { wholeSeconds } from "../client/times.ts";
import { type Call, type Verb, verb } from "../client/verb.ts";
import { findWebhook, type Webhook, webhookWords } from "./lookup.ts";
import { eventName } from "./options.ts";

type Delivery = Partial<ApiWebhookExecution>;

const deliveryWords = { ...webhookWords, "<DELIVERY>": "the ID of a delivery" } as const;
const defaultLimit = 50;
const statuses: ReadonlyMap<string, string> = new Map([
  ["waiting", "Running"],
  ["succeeded", "Success"],
  ["failed", "Error"],
  ["stopped", "Stopped"],
]);

function deliveryState(delivery: Delivery): string {
  return delivery.status === "Running" ? "waiting" : stateOf(delivery);
}

function parseState(text: string): string {
  const status = statuses.get(text.trim().toLowerCase());
  if (status !== undefined) return status;
  throw invalidValue(text, "is not a state", "waiting, succeeded, failed or stopped");
}

function parseLimit(text: string): number {
  if (/^\s*[1-9]\d{0,8}\s*$/.test(text)) return Number(text);
  throw invalidValue(text, "is not a positive whole number", "a count such as 100");
}

const deliveries = verb<{ state?: string; limit?: number }>({
  name: "deliveries",
  words: webhookWords,
  description: "List the deliveries of a webhook. The newest come first.",
  options: [
    { flags: "--state <STATE>", means: "waiting, succeeded, failed or stopped", parse: parseState },
    { flags: "--limit <N>", means: `at most N rows (default: ${defaultLimit})`, parse: parseLimit },
  ],
  quiet: "the IDs",
  examples: ["sampan webhook deliveries team-a deploy --state failed"],
  async run(call, project, name) {
    const { state, limit = defaultLimit } = call.options;
    const { route, params } = await findWebhook(call, project, name);
    await printList(call, `GET ${route}/executions`, {
      params,
      query: { q: conditions({ status: state }) },
      plural: "such deliveries",
      limit,
      name: (row) => row.id,
      columns: {
        ID: (row) => row.id,
        TIME: (row) => wholeSeconds(row.start_time),
        EVENT: (row) => eventName(row.extra_attrs?.event_type ?? ""),
        TARGET: (row) => URL.parse(row.extra_attrs?.address ?? "")?.host,
        STATE: deliveryState,
        ATTEMPTS: (row) => row.extra_attrs?.attempts,
        RESULT: (row) => row.status_message,
      },
    });
  },
});

/** Returns the newest delivery if `id` is undefined. */
async function findDelivery(
  { server }: Call,
  { route, params, policy: { name } }: Webhook,
  id: number | undefined,
) {
  const query = { q: conditions({ id }), page_size: 1 };
  const { body } = await server.demand(`GET ${route}/executions`, { params, query });
  // Harbor encodes an empty list as null.
  const found = body?.find((each) => id === undefined || each.id === id);
  if (found !== undefined) return found;
  const missing = id === undefined ? "deliveries" : `delivery ${id}`;
  throw new CommandFailure(`webhook ${name} has no ${missing}`);
}

const logs = verb({
  name: "logs",
  words: { ...webhookWords, "[DELIVERY]": "the ID of a delivery; default: the newest" },
  description: "Print the payload and the attempts of a delivery.",
  examples: ["sampan webhook logs team-a deploy 12"],
  async run(call, project, name, text?: string) {
    const id = text === undefined ? undefined : parseId(text, "delivery ID");
    const webhook = await findWebhook(call, project, name);
    const { route, params } = webhook;
    const delivery = await findDelivery(call, webhook, id);
    const { text: log } = await call.server.demand(
      `GET ${route}/executions/:execution/tasks/:task/log`,
      { params: { ...params, execution: delivery.id, task: delivery.id } },
    );
    const { event_type: type = "", address, payload } = delivery.extra_attrs ?? {};
    printObject(call, {
      title: `delivery ${delivery.id} of webhook ${name}`,
      facts: { event: eventName(type), target: address, state: deliveryState(delivery), payload },
      json: { ...delivery, log },
    });
    if (call.options.json !== true && log !== "") call.terminal.out(`\n${log.trimEnd()}\n`);
  },
});

const redeliver = verb({
  name: "redeliver",
  words: deliveryWords,
  description: "Send a finished delivery again. It goes to the end of its target's queue.",
  quiet: "the new delivery's ID",
  examples: ["sampan webhook redeliver team-a deploy 12"],
  async run(call, project, name, text) {
    const old = parseId(text, "delivery ID");
    const { route, params } = await findWebhook(call, project, name);
    const request = { params: { ...params, execution: old } };
    const id = createdId(
      await call.server.demand(`POST ${route}/executions/:execution/redeliver`, request),
    );
    printDone(call, { text: `queued delivery ${old} again as ${id}`, json: { id }, name: id });
  },
});

const skip = verb<{ yes?: boolean }>({
  name: "skip",
  words: deliveryWords,
  description: "Stop retrying a waiting delivery, so that the later ones can be sent.",
  options: [yesOption],
  examples: ["sampan webhook skip team-a deploy 12 --yes"],
  async run(call, project, name, text) {
    const id = parseId(text, "delivery ID");
    const webhook = await findWebhook(call, project, name);
    const { route, params } = webhook;
    if ((await findDelivery(call, webhook, id)).status !== "Running") {
      throw new CommandFailure(`cannot skip delivery ${id}: it has already finished`);
    }
    await confirm(call, `The target will not receive delivery ${id} unless you redeliver it.`);
    await call.server.demand(`POST ${route}/executions/:execution/stop`, {
      params: { ...params, execution: id },
    });
    printDone(call, { text: `skipped delivery ${id}`, json: { id } });
  },
});

export const deliveryVerbs: readonly Verb[] = [deliveries, logs, redeliver, skip];
