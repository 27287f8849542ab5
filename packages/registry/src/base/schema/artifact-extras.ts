// What Harbor's API lacks about artifacts: a repository's tag list, layers and policy violations.

import type { XStatic } from "typebox/schema";
import { artifactSchema, tagSchema } from "./artifact.ts";

/** A row of a repository's tag list. The artifact's `tags` is null. */
export const repositoryTagSchema = {
  type: "object",
  required: [...tagSchema.required, "artifact"],
  properties: { ...tagSchema.properties, artifact: artifactSchema },
} as const;
export type ApiRepositoryTag = XStatic<typeof repositoryTagSchema>;

/** A layer of a manifest. */
export const layerSchema = {
  type: "object",
  required: ["digest", "media_type", "size"],
  properties: {
    digest: { type: "string" },
    media_type: { type: "string" },
    size: { type: "integer" },
    /** The annotation `org.opencontainers.image.title`, in which ORAS stores a file's name. */
    title: { type: "string" },
  },
} as const;
export type ApiLayer = XStatic<typeof layerSchema>;

/** A pull policy of the project that an artifact violates. */
export const policyViolationSchema = {
  type: "object",
  required: ["policy", "enforced", "reason"],
  properties: {
    /** `signature` or `vulnerability`. */
    policy: { type: "string" },
    /** False in audit-only mode, in which the pull is logged and allowed. */
    enforced: { type: "boolean" },
    /** The message that a client gets when its pull is denied. */
    reason: { type: "string" },
  },
} as const;
export type ApiPolicyViolation = XStatic<typeof policyViolationSchema>;
