// Checks a request for a webhook policy.

import { err, ok, type Result } from "@sampan/env";
import {
  type ApiWebhookPolicyRequest,
  type ApiWebhookTargetRequest,
  systemWebhookEventTypes,
  type WebhookEventType,
  webhookEventTypes,
  webhookFormatOf,
  webhookNotifyTypes,
  webhookPayloadFormats,
} from "../../base/index.ts";
import type { PolicyFields, TargetFields } from "./policy.core.ts";

export function parsePolicy(
  request: ApiWebhookPolicyRequest,
  isSystem = false,
): Result<PolicyFields, string> {
  const name = request.name ?? "";
  if (name.trim() === "" || /\p{Cc}/u.test(name)) {
    return err("a webhook policy needs a name without control characters");
  }
  const eventTypes = new Set<WebhookEventType>();
  const known: readonly WebhookEventType[] = isSystem ? systemWebhookEventTypes : webhookEventTypes;
  const supported = `use ${known.join(", ")}`;
  for (const given of request.event_types ?? []) {
    const type = findName(systemWebhookEventTypes, given);
    if (type === undefined) return err(`unsupported event type ${given}; ${supported}`);
    if (!known.includes(type)) return err(`only a webhook of the system can receive ${type}`);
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

const formatNames = { http: webhookPayloadFormats, slack: ["Message", "Harbor"], teams: [] };

function parseTarget(request: ApiWebhookTargetRequest): Result<TargetFields, string> {
  const type = findName(webhookNotifyTypes, request.type ?? "");
  if (type === undefined)
    return err(`unsupported type "${request.type ?? ""}"; use http, slack or teams`);
  const given = request.payload_format ?? "";
  const payload_format = given && findName<string>(formatNames[type], given);
  if (payload_format === undefined) {
    const names = formatNames[type].join(" or ") || "none";
    return err(`a target of type ${type} has no payload_format ${given}; use ${names}`);
  }
  const format =
    type === "slack" && given === "" ? null : webhookFormatOf({ type, payload_format });
  const address = parseAddress(request.address ?? "");
  if (!address.ok) return address;
  const authHeader = request.auth_header?.trim() ?? null;
  if (/[^ -~]/.test(authHeader ?? "")) return err("auth_header must be one line of ASCII text");
  const skipCertVerify = request.skip_cert_verify === true;
  const secret = request.secret ?? null;
  const sent = request.address !== address.value && { sentAddress: request.address };
  return ok({ address: address.value, ...sent, format, skipCertVerify, authHeader, secret });
}

/** Errors do not repeat the address, which may hold a token. Like Harbor, it defaults to HTTP. */
function parseAddress(given: string): Result<string, string> {
  const text = given.trim();
  const address = text.includes("://") ? text : `http://${text}`;
  const url = /[\s\p{Cc}]/u.test(address) ? null : URL.parse(address);
  if (url === null || !/^https?:$/.test(url.protocol)) {
    return err("the address must be an http:// or https:// URL");
  }
  if (url.username !== "" || url.password !== "") {
    return err("the address must not contain a user name or password; use auth_header");
  }
  return ok(address);
}
