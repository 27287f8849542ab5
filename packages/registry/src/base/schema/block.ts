// Blocked images, and the pages in which registries exchange them.

import type { XStatic } from "typebox/schema";
import { arrayOf, time } from "./api.ts";

export const blockReasonCharsMax = 500;
export const blockPageMax = 200;

const text = { type: "string" } as const;
const digest = { type: "string", pattern: "^(sha256:[0-9a-f]{64}|sha512:[0-9a-f]{128})$" } as const;
const reason = { type: "string", minLength: 1, maxLength: blockReasonCharsMax } as const;

export const blockRequestSchema = {
  type: "object",
  required: ["image", "reason"],
  properties: {
    /** `DIGEST`, `REPOSITORY@DIGEST` or `REPOSITORY:TAG`. */
    image: { type: "string", maxLength: 512 },
    /** Those who may pull the image can read it. */
    reason,
  },
} as const;

export const blockSchema = {
  type: "object",
  required: ["digest", "image", "reason", "actor", "creation_time", "manifests"],
  properties: {
    digest: text,
    /** Empty if only the digest was known. */
    image: text,
    reason: text,
    actor: text,
    creation_time: time,
    /** The other manifests that are refused. */
    manifests: arrayOf(text),
    /** A block from another registry has these: how it came, and where it applies. */
    source: text,
    repositories: arrayOf(text),
    /** Only the response to a new block has them. */
    warnings: arrayOf(text),
  },
} as const;
export type ApiBlock = XStatic<typeof blockSchema>;

const bound = { type: "string", maxLength: 135, pattern: "^[0-9a-z:]*$" } as const;

/** All blocks whose digests follow `after`, up to `until`. An empty `until` is the end of the list. */
export const blockPageSchema = {
  type: "object",
  required: ["state", "after", "until", "only_adds", "blocks"],
  properties: {
    /** It changes with the whole list. */
    state: { type: "string", maxLength: 64 },
    after: bound,
    until: bound,
    /** The sender may be a copy or may have lost commits, so it lifts no block. */
    only_adds: { type: "boolean" },
    blocks: {
      type: "array",
      maxItems: blockPageMax,
      items: {
        type: "object",
        required: ["digest", "reason", "created", "hops", "manifests"],
        properties: {
          digest,
          reason,
          created: { type: "integer", minimum: 0, maximum: 8e15 },
          hops: { type: "integer", minimum: 0, maximum: 255 },
          manifests: { type: "array", maxItems: 1_280, items: digest },
          /** The sender does not know the image from this project. The digests may be concealed. */
          foreign: { type: "boolean" },
        },
      },
    },
  },
} as const;
export type ApiBlockPage = XStatic<typeof blockPageSchema>;

export const blockPageQuery = {
  type: "object",
  /** If the list has the state `unless`, the response is an empty page that lifts nothing. */
  properties: { after: bound, unless: { type: "string", maxLength: 64 } },
} as const;

export const blockOfferSchema = {
  type: "object",
  required: ["project_name", "origin", "page"],
  properties: {
    project_name: { type: "string", maxLength: 255 },
    /** Identifies the sending registry and its project. */
    origin: { type: "string", minLength: 1, maxLength: 320 },
    page: blockPageSchema,
  },
} as const;
