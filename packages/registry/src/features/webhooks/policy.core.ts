// Webhook policies as they are stored, and the checks of a request for one.

import { err, ok, type Result } from "@sampan/env";
import type { ProjectName } from "../../core/project-name.ts";
import {
  type ApiWebhookPolicyRequest,
  type ApiWebhookTargetRequest,
  type WebhookEventType,
  type WebhookPayloadFormat,
  webhookEventTypes,
  webhookNotifyTypes,
  webhookPayloadFormats,
} from "../../schema/webhook.ts";

export type Format = WebhookPayloadFormat | "Slack";

export interface TargetFields {
  readonly address: string;
  readonly format: Format;
  readonly skipCertVerify: boolean;
  /** Both are sealed in a stored target. Empty means none; null, in a request, keeps the value. */
  readonly authHeader: string | null;
  readonly secret: string | null;
}

export interface Target extends TargetFields {
  /** Identifies the target's queue. It is unique among all policies. */
  readonly id: number;
  readonly authHeader: string;
  readonly secret: string;
}

export interface PolicyFields {
  readonly name: string;
  readonly description: string;
  readonly eventTypes: readonly WebhookEventType[];
  readonly enabled: boolean;
  readonly targets: readonly TargetFields[];
}

export interface Policy extends PolicyFields {
  readonly id: number;
  readonly projectId: number;
  readonly project: ProjectName;
  readonly targets: readonly Target[];
  readonly creator: string;
  /** The registry's URL as the last editor saw it. Payloads use it if no external URL is set. */
  readonly origin: string;
  /** The end of the event log when the policy was enabled. Only later events are sent. */
  readonly afterSeq: number;
  readonly createdMs: number;
  readonly updatedMs: number;
  /** The start timestamp of the transaction that wrote it. */
  readonly changeTs: string;
}

export type PolicyRef = Pick<Policy, "id" | "projectId">;

/** In all policies of a project. It bounds the writes and the connections that one event causes. */
export const projectTargetsMax = 50;

/** What a target's secrets are sealed for, so that they open for no other address or feature. */
export const sealedFor = (address: string): string => `webhook ${address}`;

export function parsePolicy(request: ApiWebhookPolicyRequest): Result<PolicyFields, string> {
  const name = (request.name ?? "").trim();
  if (name === "" || /\p{Cc}/u.test(name)) {
    return err("a webhook policy needs a name without control characters");
  }
  const eventTypes = new Set<WebhookEventType>();
  const supported = `use ${webhookEventTypes.join(", ")}`;
  for (const given of request.event_types ?? []) {
    const type = findName(webhookEventTypes, given);
    if (type === undefined) return err(`unsupported event type ${given}; ${supported}`);
    eventTypes.add(type);
  }
  if (eventTypes.size === 0) return err(`event_types is empty; ${supported}`);
  const targets: TargetFields[] = [];
  for (const [index, given] of (request.targets ?? []).entries()) {
    const target = parseTarget(given);
    if (!target.ok) return err(`target ${index + 1}: ${target.error}`);
    targets.push(target.value);
  }
  if (targets.length === 0) return err("a webhook policy needs at least one target");
  const { description = "", enabled } = request;
  return ok({ name, description, eventTypes: [...eventTypes], enabled: enabled === true, targets });
}

function findName<Name extends string>(names: readonly Name[], given: string): Name | undefined {
  return names.find((name) => name.toLowerCase() === given.trim().toLowerCase());
}

function parseTarget(request: ApiWebhookTargetRequest): Result<TargetFields, string> {
  const type = findName(webhookNotifyTypes, request.type ?? "");
  if (type === undefined) return err(`unsupported type "${request.type ?? ""}"; use http or slack`);
  const given = request.payload_format ?? "";
  if (type === "slack" && given !== "") return err("a slack target has no payload_format");
  const format = type === "slack" ? "Slack" : findName(webhookPayloadFormats, given || "Default");
  if (format === undefined) {
    return err(`unsupported payload_format ${given}; use Default or CloudEvents`);
  }
  const address = parseAddress(request.address ?? "");
  if (!address.ok) return address;
  const authHeader = request.auth_header?.trim() ?? null;
  if (/[^ -~]/.test(authHeader ?? "")) return err("auth_header must be one line of ASCII text");
  const skipCertVerify = request.skip_cert_verify === true;
  const secret = request.secret ?? null;
  return ok({ address: address.value, format, skipCertVerify, authHeader, secret });
}

/** Errors do not repeat the address, which may hold a token. Like Harbor, it defaults to HTTP. */
function parseAddress(given: string): Result<string, string> {
  const text = given.trim();
  const address = text.includes("://") ? text : `http://${text}`;
  const url = URL.canParse(address) && !/[\s\p{Cc}]/u.test(address) ? new URL(address) : null;
  if (url === null || !/^https?:$/.test(url.protocol)) {
    return err("the address must be an http:// or https:// URL");
  }
  if (url.username !== "" || url.password !== "") {
    return err("the address must not contain a user name or password; use auth_header");
  }
  return ok(address);
}

/**
 * Returns, for each new target, the stored one whose queue it continues. Targets are matched by
 * address, and the remaining ones in order, so a corrected address receives the backlog.
 */
export function matchTargets(
  stored: readonly Target[],
  targets: readonly TargetFields[],
): (Target | undefined)[] {
  const left = [...stored];
  const byAddress = targets.map(({ address }) => {
    const index = left.findIndex((each) => each.address === address);
    return index === -1 ? undefined : left.splice(index, 1)[0];
  });
  return byAddress.map((found) => found ?? left.shift());
}
