// The findings of the health checks, which Harbor's API does not have.

import type { XStatic } from "typebox/schema";
import { time } from "./api.ts";

export const healthPath = "/api/v2.0/system/health";
export const muteSecondsMax = 366 * 86_400;
export const muteReasonCharsMax = 500;

const text = { type: "string" } as const;

const muteSchema = {
  type: "object",
  required: ["check", "until", "reason", "username"],
  properties: {
    check: text,
    /** Absent if all findings of the check are muted. */
    object: text,
    until: time,
    reason: text,
    username: text,
  },
} as const;
export type ApiHealthMute = XStatic<typeof muteSchema>;

const findingSchema = {
  type: "object",
  required: ["check", "severity", "object", "message", "remedy", "since"],
  properties: {
    check: text,
    severity: { type: "string", enum: ["warning", "error"] },
    object: text,
    message: text,
    /** Commands are in backticks. */
    remedy: text,
    /** A path in the portal. */
    page: text,
    since: time,
    /** When its check last ran. Absent if only another registry can run that. */
    checked: time,
    /** The registry that has the problem, if several can share the store. */
    registry: text,
    mute: muteSchema,
  },
} as const;
export type ApiHealthFinding = XStatic<typeof findingSchema>;

export const healthReportSchema = {
  type: "object",
  required: ["status", "findings", "mutes", "checks"],
  properties: {
    /** The highest severity among the findings that are not muted. */
    status: { type: "string", enum: ["ok", "warning", "error"] },
    findings: { type: "array", items: findingSchema },
    mutes: { type: "array", items: muteSchema },
    /** The names of the checks that the responding registry runs. */
    checks: { type: "array", items: text },
    /** The English titles of those checks, by name. */
    titles: { type: "object", additionalProperties: text },
  },
} as const;
export type ApiHealthReport = XStatic<typeof healthReportSchema>;

export const muteTargetSchema = {
  type: "object",
  required: ["check"],
  properties: {
    check: { type: "string", minLength: 1, maxLength: 64 },
    object: { type: "string", minLength: 1, maxLength: 400 },
  },
} as const;
export type ApiMuteTarget = XStatic<typeof muteTargetSchema>;

export const muteRequestSchema = {
  type: "object",
  required: ["check", "seconds", "reason"],
  properties: {
    ...muteTargetSchema.properties,
    seconds: { type: "integer", minimum: 1, maximum: muteSecondsMax },
    reason: { type: "string", maxLength: muteReasonCharsMax },
  },
} as const;
export type ApiMuteRequest = XStatic<typeof muteRequestSchema>;

/** `sampan doctor` runs these checks itself. The registry only stores their mutes. */
export const clientCheckNames = [
  "external-url",
  "proxy-authorization",
  "proxy-body-limit",
  "proxy-forwarded-proto",
  "proxy-host",
  "token-realm",
] as const;
export type ClientCheckName = (typeof clientCheckNames)[number];

/** Lets a client tell the mistakes of a proxy from those in the server's settings. */
export const connectionSchema = {
  type: "object",
  required: ["origin", "has_external_url", "has_authorization"],
  properties: {
    /** The origin of the token realm for this request. It is empty if `Host` is invalid. */
    origin: text,
    has_external_url: { type: "boolean" },
    /** The request arrived with an `Authorization` header, valid or not. */
    has_authorization: { type: "boolean" },
    /** Those of `pulls`, `pushes` and `logins` that keep having server errors. */
    failing: { type: "array", items: text },
  },
} as const;
export type ApiConnection = XStatic<typeof connectionSchema>;
