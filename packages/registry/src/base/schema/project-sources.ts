// The rules that a project passes on to its replicas, and the sources that a replica follows.

import type { XStatic } from "typebox/schema";
import { cveAllowlistSchema, metadataSchema } from "./project.ts";
import { visibilities } from "./project-visibility.ts";
import { signerRequestSchema } from "./trust.ts";

/** The sources of one project, and the projects at the start of all chains that lead to it. */
export const projectSourcesMax = 2_000;

const name = { type: "string", minLength: 1, maxLength: 255 } as const;
const origin = { type: "string", minLength: 1, maxLength: 600 } as const;

export const projectRulesSchema = {
  type: "object",
  required: ["origin", "project_name", "roots", "visibility", "metadata", "signers"],
  properties: {
    /** Identifies the project among those of all registries. */
    origin,
    project_name: name,
    /** The projects from which the rules come, with the number of replicas in between. */
    roots: {
      type: "array",
      maxItems: projectSourcesMax,
      items: {
        type: "object",
        required: ["origin", "hops"],
        properties: { origin, hops: { type: "integer", minimum: 0 } },
      },
    },
    visibility: { type: "string", enum: visibilities },
    /** The scan settings and pull policies that differ from their defaults, including the minimums. */
    metadata: metadataSchema,
    cve_allowlist: cveAllowlistSchema,
    /** The project's and the system's. */
    signers: { type: "array", maxItems: 128, items: signerRequestSchema },
    accepts_any_signature: { type: "boolean" },
  },
} as const;
export type ApiProjectRules = XStatic<typeof projectRulesSchema>;

export const rulesOfferSchema = {
  type: "object",
  required: ["project_name", "source", "since"],
  properties: {
    project_name: name,
    source: projectRulesSchema,
    /** Creates the project if it is missing. */
    create: { type: "boolean" },
    /** Milliseconds since the epoch. The sender cannot have created an older project. */
    since: { type: "number" },
    /** The sender copies only some platforms, and a reduced index has no signature. */
    reduces_indexes: { type: "boolean" },
  },
} as const;
export type ApiRulesOffer = XStatic<typeof rulesOfferSchema>;

export const rulesReceiptSchema = {
  type: "object",
  required: ["changed", "unenforced"],
  properties: {
    /** An existing project has changed. */
    changed: { type: "boolean" },
    /** The source's pull policies that the project lacks, except those that it has turned off itself. */
    unenforced: { type: "array", items: { type: "string" } },
    /** The project follows the source's signature policy, which would deny a reduced index. */
    needs_whole_indexes: { type: "boolean" },
  },
} as const;
export type ApiRulesReceipt = XStatic<typeof rulesReceiptSchema>;

export const followingSchema = {
  type: "object",
  required: ["follows", "sources", "own"],
  properties: {
    follows: { type: "boolean" },
    /** The account that may send rules although it cannot update the project. */
    account: { type: "string" },
    sources: {
      type: "array",
      items: {
        type: "object",
        required: ["project_name", "through"],
        properties: {
          project_name: { type: "string" },
          /** Such as `account admin` or `registry eu`. */
          through: { type: "string" },
          /** When the source last sent its rules, to within about a minute. */
          confirmed_time: { type: "string", format: "date-time" },
        },
      },
    },
    /** What was changed in this registry, and no longer follows the sources. */
    own: { type: "array", items: { type: "string" } },
  },
} as const;
export type ApiFollowing = XStatic<typeof followingSchema>;

export const ownPartsMax = 1_000;

export const followRequestSchema = {
  type: "object",
  properties: {
    account: name,
    /** The parts that keep their values. If it is given, the project also keeps its defaults. */
    own: { type: "array", maxItems: ownPartsMax, items: name },
  },
} as const;
