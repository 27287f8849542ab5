// Scanner registrations and the metadata of a scanner adapter.

import type { XStatic } from "typebox/schema";
import { time } from "./api.ts";

const text = { type: "string" } as const;
const texts = { type: "array", items: text } as const;
const flag = { type: "boolean" } as const;
const optionalFlag = { type: ["boolean", "null"] } as const;

export const scannerSchema = {
  type: "object",
  required: ["uuid", "name", "description", "url", "auth", "disabled", "is_default"],
  properties: {
    uuid: text,
    name: text,
    description: text,
    /** `sampan://built-in` for the built-in scanner. */
    url: text,
    /** Empty, `Basic`, `Bearer` or `APIKey`. The credential is never returned. */
    auth: text,
    access_credential: text,
    disabled: flag,
    is_default: flag,
    /** Only for a project's scanner: true if the project chose it, and does not follow the default. */
    sampan_chosen: flag,
    skip_certVerify: flag,
    /** Always false: the registry has no separate internal address. */
    use_internal_addr: flag,
    create_time: time,
    update_time: time,
    /** This and the next three come from the adapter. A list omits them for external scanners. */
    health: { type: "string", enum: ["healthy", "unhealthy"] },
    adapter: text,
    vendor: text,
    version: text,
    capabilities: { type: "object", additionalProperties: flag },
  },
} as const;
export type ApiScanner = XStatic<typeof scannerSchema>;

export const scannerRequestSchema = {
  type: "object",
  required: ["name", "url"],
  properties: {
    name: { type: "string", maxLength: 128 },
    description: { type: ["string", "null"], maxLength: 1024 },
    url: { type: "string", maxLength: 256 },
    auth: { type: ["string", "null"], maxLength: 64 },
    /** `USER:PASSWORD` for Basic. In an update, empty means unchanged. */
    access_credential: { type: ["string", "null"], maxLength: 4096 },
    skip_certVerify: optionalFlag,
    use_internal_addr: optionalFlag,
    disabled: optionalFlag,
  },
} as const;
export type ApiScannerRequest = XStatic<typeof scannerRequestSchema>;

export const scannerDefaultSchema = { type: "object", properties: { is_default: flag } } as const;

/** An empty `uuid` makes the project follow the default scanner. */
export const projectScannerSchema = {
  type: "object",
  required: ["uuid"],
  properties: { uuid: { type: "string", maxLength: 64 } },
} as const;

export const scannerMetadataSchema = {
  type: "object",
  required: ["scanner", "capabilities", "properties"],
  properties: {
    scanner: {
      type: "object",
      required: ["name", "vendor", "version"],
      properties: { name: text, vendor: text, version: text },
    },
    capabilities: {
      type: "array",
      items: {
        type: "object",
        required: ["type", "consumes_mime_types", "produces_mime_types"],
        properties: { type: text, consumes_mime_types: texts, produces_mime_types: texts },
      },
    },
    properties: { type: "object", additionalProperties: text },
  },
} as const;
export type ApiScannerMetadata = XStatic<typeof scannerMetadataSchema>;
