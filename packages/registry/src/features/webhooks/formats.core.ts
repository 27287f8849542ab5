// Turns a payload into the body of a request, in Harbor's three formats.

import type { WebhookEventType } from "../../schema/webhook.ts";
import type { Format, PolicyRef } from "./policy.core.ts";

/** Harbor's default format, from which the others are derived. */
export interface Payload {
  readonly type: WebhookEventType;
  /** Seconds since the epoch. */
  readonly occur_at: number;
  readonly operator: string;
  readonly event_data: object;
}

export interface Message {
  /** The same in every attempt of a delivery, so that a receiver can detect duplicates. */
  readonly uuid: string;
  readonly payload: Payload;
}

const cloudEventTypes: Readonly<Record<WebhookEventType, string>> = {
  PUSH_ARTIFACT: "artifact.pushed",
  PULL_ARTIFACT: "artifact.pulled",
  DELETE_ARTIFACT: "artifact.deleted",
  QUOTA_EXCEED: "quota.exceeded",
  QUOTA_WARNING: "quota.warned",
  SCANNING_FAILED: "scan.failed",
  SCANNING_STOPPED: "scan.stopped",
  SCANNING_COMPLETED: "scan.completed",
  REPLICATION: "replication.status.changed",
  TAG_RETENTION: "tag_retention.finished",
};

export function contentTypeOf(format: Format): string {
  return format === "CloudEvents" ? "application/cloudevents+json" : "application/json";
}

export function bodyOf({ uuid, payload }: Message, format: Format, policy: PolicyRef): string {
  if (format === "Default") return JSON.stringify(payload);
  if (format === "Slack") return JSON.stringify(slackMessage(payload));
  return JSON.stringify({
    specversion: "1.0",
    id: uuid,
    source: `/projects/${policy.projectId}/webhook/policies/${policy.id}`,
    type: `harbor.${cloudEventTypes[payload.type]}`,
    datacontenttype: "application/json",
    time: timeOf(payload),
    data: payload.event_data,
    requestid: uuid,
    operator: payload.operator,
  });
}

function timeOf({ occur_at }: Payload): string {
  return new Date(occur_at * 1_000).toISOString().replace(".000Z", "Z");
}

/** Slack rejects a section of more than 3,000 characters. */
const slackDataCharsMax = 2_900;

function slackMessage(payload: Payload): object {
  // As a JSON escape, a backtick cannot end the code block.
  const json = JSON.stringify(payload.event_data, null, "\t").replaceAll("`", "\\u0060");
  const data = escapeSlack(json);
  const cut = `${data.slice(0, data.lastIndexOf("\n", slackDataCharsMax))}\n…`;
  const texts = [
    "*Harbor webhook events*",
    `*event_type:* ${payload.type}`,
    `*occur_at:* <!date^${payload.occur_at}^{date} at {time}|${timeOf(payload)}>`,
    `*operator:* ${escapeSlack(payload.operator)}`,
    "*event_data:*",
    `\`\`\`${data.length > slackDataCharsMax ? cut : data}\`\`\``,
  ];
  // Without `verbatim`, Slack turns a plain @channel into a mention.
  const section = (text: string) => ({ type: "mrkdwn", text, verbatim: true });
  return { blocks: texts.map((text) => ({ type: "section", text: section(text) })) };
}

function escapeSlack(text: string): string {
  return text.replaceAll("&", "&amp;").replaceAll("<", "&lt;").replaceAll(">", "&gt;");
}
