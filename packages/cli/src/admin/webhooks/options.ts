// The options that describe a webhook's events and targets.

import {
  type ApiWebhookTarget,
  type ApiWebhookTargetRequest,
  type WebhookEventType,
  webhookEventTypes,
  webhookFormatOf,
  webhookFormats,
} from "@sampan/registry/schema";
import { CommandFailure } from "../../failure.ts";
import { invalidValue, rejectUnused } from "../../input.ts";
import { readSecret } from "../../secret-source.ts";
import type { VerbOption } from "../client/verb.ts";
import { systemOwner } from "./lookup.ts";

const eventNames: Readonly<Record<WebhookEventType, string>> = {
  PUSH_ARTIFACT: "push",
  PULL_ARTIFACT: "pull",
  DELETE_ARTIFACT: "delete",
  SCANNING_COMPLETED: "scan-completed",
  SCANNING_FAILED: "scan-failed",
  SCANNING_STOPPED: "scan-stopped",
  QUOTA_EXCEED: "quota-exceeded",
  QUOTA_WARNING: "quota-warning",
  REPLICATION: "replication",
  TAG_RETENTION: "retention",
  ROBOT_EXPIRING: "robot-expiring",
  BACKUP_FAILED: "backup-failed",
  HEALTH_CHANGED: "health-changed",
};

export function eventName(type: string): string {
  return Object.hasOwn(eventNames, type) ? eventNames[type as WebhookEventType] : type;
}

/** Lists the events for a table cell, in the form that `--event` accepts. */
export function eventSummary(types: readonly string[]): string {
  const hasAll = webhookEventTypes.every((type) => types.includes(type));
  return hasAll ? "all" : types.map(eventName).join(",");
}

export const eventNotes = `Events: push, pull, delete, scan-completed, scan-failed, scan-stopped,
quota-exceeded, quota-warning, replication, retention, robot-expiring,
backup-failed and health-changed (both for the system only), or all. Harbor's
names, such as PUSH_ARTIFACT, work too.

The formats slack-message and teams send a sentence and a link. The format slack
sends the event's JSON, as Harbor does.`;

export function eventOption(means: string): VerbOption {
  return { flags: "--event <EVENT>", means, parse: parseEvents, repeatable: true };
}

/** For a project, `all` leaves out the events of the system. */
export function eventsFor(project: string, types: readonly string[]): readonly string[] {
  const isAll = webhookEventTypes.every((type) => types.includes(type));
  return isAll && project !== systemOwner
    ? types.filter((type) => webhookEventTypes.some((each) => each === type))
    : types;
}

function parseEvents(text: string, before: unknown): string[] {
  const types = text.split(",").flatMap((word) => {
    const name = word.trim().toLowerCase().replaceAll("_", "-");
    const found = Object.keys(eventNames).filter((type) =>
      ["all", eventName(type), type.toLowerCase().replaceAll("_", "-")].includes(name),
    );
    if (found.length > 0) return found;
    throw invalidValue(word, "is not an event", `${Object.values(eventNames).join(", ")} or all`);
  });
  return [...new Set([...((before as string[] | undefined) ?? []), ...types])];
}

const formats = {
  default: "Default",
  cloudevents: "CloudEvents",
  "slack-message": "SlackMessage",
  teams: "Teams",
  slack: "Slack",
} as const;
const formatList = "default, cloudevents, slack-message, teams or slack";
type Format = keyof typeof formats;

function parseFormat(text: string): Format {
  const name = text.trim().toLowerCase();
  if (Object.hasOwn(formats, name)) return name as Format;
  throw invalidValue(text, "is not a format", formatList);
}

export function formatOf(target: Partial<ApiWebhookTarget>): Format {
  const names = Object.keys(formats) as Format[];
  return names.find((name) => formats[name] === webhookFormatOf(target)) ?? "default";
}

export interface TargetOptions {
  readonly format?: Format;
  readonly secretFile?: string;
  readonly authHeaderFile?: string;
  readonly insecure?: boolean;
  /** These two are false if their `--no-` flag is given. */
  readonly secret?: boolean;
  readonly authHeader?: boolean;
}

export const targetOptions: readonly VerbOption[] = [
  { flags: "--format <FORMAT>", means: formatList, parse: parseFormat },
  { flags: "--secret-file <FILE>", means: "sign requests with the HMAC key in this file" },
  { flags: "--auth-header-file <FILE>", means: "send its content as the Authorization header" },
  { flags: "--insecure", means: "skip TLS certificate verification" },
];

export const targetResetOptions: readonly VerbOption[] = [
  { flags: "--no-secret", means: "stop signing requests" },
  { flags: "--no-auth-header", means: "stop sending the Authorization header" },
  { flags: "--no-insecure", means: "verify the TLS certificate" },
];

/** Applies the options to `before`, which is empty for a new target. */
export async function targetOf(
  options: TargetOptions,
  address: string,
  before: Partial<ApiWebhookTarget> = {},
): Promise<ApiWebhookTargetRequest> {
  // The API would choose plain HTTP for an address without a scheme.
  if (!/^\s*https?:\/\//i.test(address)) {
    throw new CommandFailure("the address of a target must start with https:// or http://", 2);
  }
  const format = formats[options.format ?? formatOf(before)];
  const hasMoved = address.trim() !== before.address;
  const secret = await credentialOf("secret", {
    path: options.secretFile,
    isRemoved: options.secret === false,
    wouldBeLost: hasMoved && before.has_secret === true,
  });
  const header = await credentialOf("auth-header", {
    path: options.authHeaderFile,
    isRemoved: options.authHeader === false,
    wouldBeLost: hasMoved && before.has_auth_header === true,
  });
  return {
    // Harbor refuses a `payload_format` for Slack, so it is sent only to change the format back.
    ...(format === "Slack" && before.payload_format !== "Message"
      ? { type: "slack" }
      : webhookFormats[format]),
    address: address.trim(),
    skip_cert_verify: options.insecure ?? before.skip_cert_verify ?? false,
    ...(secret !== undefined && { secret }),
    ...(header !== undefined && { auth_header: header.replace(/^\s*authorization:\s*/i, "") }),
  };
}

/** Returns undefined to keep the stored value, and an empty string to remove it. */
async function credentialOf(
  name: "secret" | "auth-header",
  given: { path: string | undefined; isRemoved: boolean; wouldBeLost: boolean },
): Promise<string | undefined> {
  const flag = `--${name}-file`;
  const noun = name === "secret" ? "secret" : "Authorization header";
  if (given.isRemoved) {
    rejectUnused({ [flag]: given.path }, `with --no-${name}`);
    return "";
  }
  if (given.path?.trim() === "") throw new CommandFailure(`${flag}: the path is empty`, 2);
  if (given.path === undefined && given.wouldBeLost) {
    throw new CommandFailure(
      `the stored ${noun} is valid only for the old address; pass ${flag} or --no-${name}`,
      2,
    );
  }
  return readSecret({ noun, text: undefined, origin: flag, path: given.path });
}
