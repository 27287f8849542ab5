// Workload identity rules, by which a CI job or a pod logs in as a robot. Harbor has none.

import type { XStatic } from "typebox/schema";
import { time } from "./api.ts";

/** Each claim must match one of its patterns. In a pattern, `*` matches any text. */
const claims = {
  type: "object",
  maxProperties: 16,
  additionalProperties: {
    type: "array",
    minItems: 1,
    maxItems: 16,
    items: { type: "string", minLength: 1, maxLength: 512 },
  },
} as const;

/** The issuer's public keys as a JSON Web Key Set. Null uses the issuer's discovery document. */
const jwks = {
  type: ["object", "null"],
  required: ["keys"],
  properties: { keys: { type: "array", minItems: 1, maxItems: 16, items: { type: "object" } } },
} as const;

export const workloadRuleRequestSchema = {
  type: "object",
  required: ["issuer", "audience", "claims"],
  properties: {
    issuer: { type: "string", maxLength: 512 },
    audience: { type: "string", maxLength: 512 },
    claims,
    jwks,
  },
} as const;

export type ApiWorkloadClaims = Readonly<Record<string, readonly string[]>>;

export interface ApiWorkloadRuleRequest {
  readonly issuer: string;
  readonly audience: string;
  readonly claims: ApiWorkloadClaims;
  readonly jwks?: { readonly keys: readonly object[] } | null;
}

export const workloadRuleSchema = {
  type: "object",
  required: ["name", "issuer", "audience", "claims", "jwks", "private_addresses", "update_time"],
  properties: {
    name: { type: "string" },
    ...workloadRuleRequestSchema.properties,
    jwks: { anyOf: [{ ...jwks, type: "object" }, { type: "null" }] },
    /** A system administrator saved the rule, so its issuer may have a private address. */
    private_addresses: { type: "boolean" },
    update_time: time,
  },
} as const;

export type ApiWorkloadRule = Required<ApiWorkloadRuleRequest> &
  Pick<XStatic<typeof workloadRuleSchema>, "name" | "private_addresses" | "update_time">;
