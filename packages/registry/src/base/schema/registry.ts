// Remote registry endpoints and their providers.

import type { XStatic } from "typebox/schema";
import { time } from "./api.ts";

const text = { type: "string" } as const;
const flag = { type: "boolean" } as const;

const credentialSchema = {
  type: "object",
  properties: {
    /** `basic`. */
    type: text,
    /** The user name. */
    access_key: text,
    /** Never returned: shown as `*****` if it is set. */
    access_secret: text,
  },
} as const;

export const registrySchema = {
  type: "object",
  required: ["id", "name", "type", "url", "insecure", "status", "credential"],
  properties: {
    id: { type: "integer" },
    name: text,
    description: text,
    type: text,
    url: text,
    /** Skips certificate verification. */
    insecure: flag,
    /** A PEM certificate that is trusted instead of the system's CAs. */
    ca_certificate: text,
    /** A PEM certificate for mutual TLS. Its key is never returned. */
    client_certificate: text,
    credential: credentialSchema,
    /** The result of the last health check. */
    status: { type: "string", enum: ["healthy", "unhealthy"] },
    creation_time: time,
    update_time: time,
  },
} as const;
export type ApiRegistry = XStatic<typeof registrySchema>;

const textUpTo = <Length extends number>(maxLength: Length) =>
  ({ type: ["string", "null"], maxLength }) as const;
const maybeFlag = { type: ["boolean", "null"] } as const;
const name = textUpTo(255);
const description = textUpTo(1024);
const url = textUpTo(256);
const key = textUpTo(255);
const secret = textUpTo(4096);
const privateKey = textUpTo(16_384);
const certificate = textUpTo(65_536);

/** Clients send a whole registry; other fields are ignored. */
export const registryRequestSchema = {
  type: "object",
  properties: {
    name,
    description,
    type: name,
    url,
    insecure: maybeFlag,
    ca_certificate: certificate,
    client_certificate: certificate,
    client_key: privateKey,
    /** Saves the registry even if it fails the ping. */
    force: maybeFlag,
    credential: {
      type: ["object", "null"],
      properties: { type: name, access_key: key, access_secret: secret },
    },
  },
} as const;
export type ApiRegistryRequest = XStatic<typeof registryRequestSchema>;

const connection = {
  url,
  credential_type: name,
  access_key: key,
  access_secret: secret,
  insecure: maybeFlag,
  ca_certificate: certificate,
  client_certificate: certificate,
  client_key: privateKey,
} as const;

/** Omitted fields are unchanged. */
export const registryChangeSchema = {
  type: "object",
  properties: { name, description, ...connection, force: maybeFlag },
} as const;
export type ApiRegistryChange = XStatic<typeof registryChangeSchema>;

/** With `id`, pings a stored registry at its stored URL. */
export const registryPingSchema = {
  type: "object",
  properties: { id: { type: ["integer", "null"] }, type: name, ...connection },
} as const;
export type ApiRegistryPing = XStatic<typeof registryPingSchema>;

/** The replication filters and triggers that the registry supports. */
export const registryInfoSchema = {
  type: "object",
  required: ["type", "supported_resource_filters", "supported_triggers"],
  properties: {
    type: text,
    description: text,
    supported_resource_filters: {
      type: "array",
      items: {
        type: "object",
        properties: { type: text, style: text, values: { type: "array", items: text } },
      },
    },
    supported_triggers: { type: "array", items: text },
    supported_copy_by_chunk: flag,
  },
} as const;
export type ApiRegistryInfo = XStatic<typeof registryInfoSchema>;

/** The providers that have predefined endpoints, by type. */
export const registryProvidersSchema = {
  type: "object",
  additionalProperties: {
    type: "object",
    properties: {
      credential_pattern: {
        type: "object",
        properties: { access_key_type: text, access_key_data: text, access_secret_type: text },
      },
      endpoint_pattern: {
        type: "object",
        properties: {
          endpoint_type: text,
          endpoints: {
            type: "array",
            items: { type: "object", properties: { key: text, value: text } },
          },
        },
      },
    },
  },
} as const;
