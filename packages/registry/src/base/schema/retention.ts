// Retention policies, their executions, and the task of each repository.

import type { XStatic } from "typebox/schema";
import { time } from "./api.ts";

/** Per policy, as in Harbor. */
export const retentionRulesMax = 15;

/**
 * The unit of each rule template's parameter, which has the template's name:
 * `{ template: "latestPushedK", params: { latestPushedK: 10 } }`.
 */
export const retentionTemplates = {
  latestPushedK: "COUNT",
  latestPulledN: "COUNT",
  nDaysSinceLastPush: "DAYS",
  nDaysSinceLastPull: "DAYS",
  always: null,
  // Harbor evaluates these two, but does not list them.
  latestActiveK: "COUNT",
  lastXDays: "DAYS",
  // Sampan only: the highest semantic versions.
  latestVersionK: "COUNT",
} as const;
export type RetentionTemplate = keyof typeof retentionTemplates;

/** `strict` reads only X.Y.Z as a version, and `loose` also 1.0, v2 and 2027.01.0. */
export const retentionVersions = ["loose", "strict"] as const;
export type RetentionVersions = (typeof retentionVersions)[number];

const text = { type: ["string", "null"], maxLength: 255 } as const;
const string = { type: "string" } as const;
const integer = { type: "integer" } as const;

const selectorsSchema = {
  type: ["array", "null"],
  maxItems: 16,
  items: {
    type: "object",
    properties: {
      /** `doublestar`. */
      kind: text,
      /** `matches` or `excludes`; for repositories, `repoMatches` or `repoExcludes`. */
      decoration: text,
      pattern: text,
      /** For tags, JSON: `{"untagged":true}` treats untagged artifacts as matching the pattern. */
      extras: text,
    },
  },
} as const;

const labelNames = {
  type: "array",
  maxItems: 8,
  items: { type: "string", minLength: 1, maxLength: 128 },
} as const;

const ruleSchema = {
  type: "object",
  properties: {
    id: integer,
    priority: integer,
    disabled: { type: "boolean" },
    /** `retain`. */
    action: text,
    template: text,
    params: { type: ["object", "null"], additionalProperties: true },
    tag_selectors: selectorsSchema,
    /** Has one key, `repository`. */
    scope_selectors: { type: ["object", "null"], additionalProperties: selectorsSchema },
    // The rest is Sampan's own. An update that omits one of them keeps the stored value.
    /** Selects only the artifacts that have all of these labels. */
    labels: labelNames,
    /** Leaves out the artifacts that have all of these labels. */
    exclude_labels: labelNames,
    /** Retains an artifact with an expiry until then, in place of what the template decides. */
    expiry: { type: "boolean" },
    /** Only in a rule that ranks versions or has a `semver:` range. A new rule's default is `loose`. */
    versions: { type: "string", enum: retentionVersions },
  },
} as const;
export type ApiRetentionRule = XStatic<typeof ruleSchema>;

export const retentionPolicySchema = {
  type: "object",
  properties: {
    id: integer,
    /** `or`. */
    algorithm: text,
    rules: { type: ["array", "null"], items: ruleSchema },
    trigger: {
      type: "object",
      properties: {
        /** `Schedule`. With an empty `cron`, the policy runs only on request. */
        kind: text,
        settings: {
          type: ["object", "null"],
          properties: { cron: text, next_scheduled_time: text },
        },
      },
    },
    /** `level` is `project`, and `ref` is the project's id. */
    scope: { type: "object", properties: { level: text, ref: integer } },
    /** Sampan only: what the rules count and delete. An update without it keeps the stored value. */
    unit: { type: "string", enum: ["artifact", "tag"] },
  },
} as const;
export type ApiRetentionPolicy = XStatic<typeof retentionPolicySchema>;

/** With this request header, the reply to a saved policy has a body. Harbor's has none. */
export const preferEmptied = { prefer: "emptied-repositories" } as const;

export const savedRetentionSchema = {
  type: "object",
  required: ["emptied_repositories", "complete"],
  properties: {
    /** Without the project's name. */
    emptied_repositories: { type: "array", items: { type: "string" } },
    complete: { type: "boolean" },
  },
} as const;
export type ApiSavedRetention = XStatic<typeof savedRetentionSchema>;

export const startRetentionSchema = {
  type: "object",
  properties: { dry_run: { type: "boolean" } },
} as const;

/** `action` must be `stop`. */
export const stopRetentionSchema = { type: "object", properties: { action: text } } as const;

/** In a dry run, these are what a real run would do. All but the first two are Sampan's own. */
const counts = {
  /** The artifacts that were evaluated, or the tags and untagged artifacts if the unit is `tag`. */
  total: integer,
  retained: integer,
  deleted_artifacts: integer,
  deleted_tags: integer,
  /** The storage that garbage collection can free because of these deletions. */
  freed_bytes: integer,
  /** The part of it that is freed only when they leave the recycle bin. Absent if there is none. */
  trash_bytes: integer,
  /** The part of `retained` that stays only because it was restored recently. Absent if there is none. */
  spared: integer,
  /** The part of `retained` that stays only because it runs. Absent if there is none. */
  running: integer,
  /** The repositories that lose all their tags or, without tags, all artifacts. Absent if there is none. */
  emptied: integer,
} as const;

export const retentionExecutionSchema = {
  type: "object",
  required: ["id", "policy_id", "status", "trigger", "dry_run", "start_time"],
  properties: {
    id: integer,
    policy_id: integer,
    /** Running, Success, Error or Stopped. */
    status: string,
    /** Sampan only: the cause of an error. */
    status_message: string,
    /** MANUAL or SCHEDULE. */
    trigger: string,
    dry_run: { type: "boolean" },
    start_time: time,
    end_time: time,
    ...counts,
    /** Sampan only: the first 100 of the `emptied` repositories. Their tasks show all. */
    emptied_repositories: { type: "array", items: string },
  },
} as const;
export type ApiRetentionExecution = XStatic<typeof retentionExecutionSchema>;

export const retentionTaskSchema = {
  type: "object",
  required: ["id", "execution_id", "repository", "status", "total", "retained"],
  properties: {
    id: integer,
    execution_id: integer,
    /** Without the project's name. */
    repository: string,
    job_id: string,
    status: string,
    status_code: integer,
    start_time: time,
    end_time: time,
    ...counts,
  },
} as const;
export type ApiRetentionTask = XStatic<typeof retentionTaskSchema>;

/** What an execution deleted in one repository, or what a dry run would delete. */
export const retentionDeletionsSchema = {
  type: "object",
  required: ["task_id", "repository", "items", "complete"],
  properties: {
    task_id: integer,
    /** Without the project's name. */
    repository: string,
    items: {
      type: "array",
      items: {
        type: "object",
        required: ["digest", "tags"],
        /** `tags` is as in the log: separated by commas, and empty for an untagged artifact. */
        properties: { digest: string, tags: string },
      },
    },
    /** False if the task is running, or its log has left out rows that may be deletions. */
    complete: { type: "boolean" },
  },
} as const;
export type ApiRetentionDeletions = XStatic<typeof retentionDeletionsSchema>;

const selectorKindsSchema = {
  type: "array",
  items: {
    type: "object",
    properties: {
      display_text: string,
      kind: string,
      decorations: { type: "array", items: string },
    },
  },
} as const;

export const retentionMetadataSchema = {
  type: "object",
  properties: {
    templates: {
      type: "array",
      items: {
        type: "object",
        properties: {
          rule_template: string,
          display_text: string,
          action: string,
          params: {
            type: "array",
            items: {
              type: "object",
              properties: { type: string, unit: string, required: { type: "boolean" } },
            },
          },
        },
      },
    },
    scope_selectors: selectorKindsSchema,
    tag_selectors: selectorKindsSchema,
  },
} as const;
export type ApiRetentionMetadata = XStatic<typeof retentionMetadataSchema>;

/** The sites that relay deletions which one retention run can ask about a repository. */
export const askedSitesMax = 64;

/** The last pulls from a repository, at a registry and at the replicas that get its deletions. */
export const pullTimesSchema = {
  type: "object",
  required: ["pulls", "complete", "asked"],
  properties: {
    pulls: {
      type: "array",
      items: {
        type: "object",
        required: ["digest", "age_ms"],
        properties: { digest: { type: "string" }, age_ms: { type: "integer" } },
      },
    },
    /** The digests that nodes run, also through an index, a child or an eStargz copy. */
    running: { type: "array", items: { type: "string" } },
    /** The same for those that have recently stopped. */
    stopped: { type: "array", items: { type: "string" } },
    /** False if pulls may be missing, for example because a replica did not answer. */
    complete: { type: "boolean" },
    /** Identifies the sites that need not be asked again. */
    asked: { type: "array", items: { type: "string" } },
  },
} as const;
export type ApiPullTimes = XStatic<typeof pullTimesSchema>;
