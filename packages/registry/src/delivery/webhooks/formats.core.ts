// Turns a message into the body of a request: in Harbor's three formats, or as a sentence for a chat.

import type { WebhookEventType } from "../../base/index.ts";
import { type Format, type PolicyRef, systemScope } from "./policy.core.ts";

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
  /** Absent if release 0.2.0 queued the message. */
  readonly notice?: Notice;
}

export interface Notice {
  /** Plain text, parts of which come from users. */
  readonly text: string;
  readonly url?: string;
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
  ROBOT_EXPIRING: "robot.expiring",
  BACKUP_FAILED: "backup.failed",
  HEALTH_CHANGED: "health.changed",
};

export function contentTypeOf(format: Format): string {
  return format === "CloudEvents" ? "application/cloudevents+json" : "application/json";
}

export function bodyOf(message: Message, format: Format, policy: PolicyRef): string {
  const { uuid, payload, notice = { text: `${payload.type} by ${payload.operator}` } } = message;
  if (format === "Default") return JSON.stringify(payload);
  if (format === "Slack") return JSON.stringify(slackMessage(payload));
  if (format === "SlackMessage") return JSON.stringify(slackNotice(notice));
  if (format === "Teams") return JSON.stringify(teamsNotice(notice));
  const scope = policy.projectId === systemScope ? "/system" : `/projects/${policy.projectId}`;
  return JSON.stringify({
    specversion: "1.0",
    id: uuid,
    source: `${scope}/webhook/policies/${policy.id}`,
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
  const { operator } = payload;
  // Slack has no escape for its formatting characters. An underscore inside a word starts nothing.
  const hasMarkup = /[*~`:\p{Cc}]|(?<![a-z\d])_/iu.test(operator);
  const blocks = [
    markup("*Harbor webhook events*"),
    markup(`*event_type:* ${payload.type}`),
    markup(`*occur_at:* <!date^${payload.occur_at}^{date} at {time}|${timeOf(payload)}>`),
    hasMarkup ? plain(`operator: ${operator}`) : markup(`*operator:* ${escapeSlack(operator)}`),
    markup("*event_data:*"),
    markup(`\`\`\`${data.length > slackDataCharsMax ? cut : data}\`\`\``),
  ];
  return { blocks };
}

/** Without `verbatim`, Slack turns a plain @channel into a mention. */
function markup(text: string) {
  return { type: "section", text: { type: "mrkdwn", text, verbatim: true } };
}

function plain(text: string) {
  return {
    type: "section",
    text: { type: "plain_text", text: escapeSlack(lineOf(text)), emoji: false },
  };
}

/** Even if every character is escaped, the text fits a section in Slack and the 28 KB of Teams. */
const noticeCharsMax = 590;
const linkText = "Open in Sampan";

function lineOf(text: string): string {
  const chars = [...text.replace(/[\p{Cc}\p{Zl}\p{Zp}\p{Bidi_Control}]+/gu, " ")];
  return chars.slice(0, noticeCharsMax).join("") + (chars.length > noticeCharsMax ? "…" : "");
}

/** Slack shows the top-level `text` in notifications. */
function slackNotice({ text, url }: Notice): object {
  const sentence = plain(text);
  const link = url === undefined ? [] : [markup(`<${escapeSlack(url)}|${linkText}>`)];
  return {
    text: sentence.text.text,
    mrkdwn: false,
    unfurl_links: false,
    blocks: [sentence, ...link],
  };
}

/** An Adaptive Card. Unlike a TextBlock, a TextRun is not Markdown, but it expands `{{DATE(…)}}`. */
function teamsNotice({ text, url }: Notice): object {
  const run = { type: "TextRun", text: lineOf(text).replace(/\{(?=\{)/g, "{\u200b") };
  const content = {
    $schema: "http://adaptivecards.io/schemas/adaptive-card.json",
    type: "AdaptiveCard",
    version: "1.2",
    body: [{ type: "RichTextBlock", inlines: [run] }],
    actions: url === undefined ? [] : [{ type: "Action.OpenUrl", title: linkText, url }],
  };
  const contentType = "application/vnd.microsoft.card.adaptive";
  return { type: "message", attachments: [{ contentType, contentUrl: null, content }] };
}

function escapeSlack(text: string): string {
  return text.replaceAll("&", "&amp;").replaceAll("<", "&lt;").replaceAll(">", "&gt;");
}
