// Statistics, and search across all projects.

import type { XStatic } from "typebox/schema";
import { time } from "./api.ts";
import { projectSchema } from "./project.ts";

export const statisticSchema = {
  type: "object",
  required: [
    "private_project_count",
    "private_repo_count",
    "public_project_count",
    "public_repo_count",
    "total_project_count",
    "total_repo_count",
    "total_storage_consumption",
  ],
  properties: {
    private_project_count: { type: "integer" },
    private_repo_count: { type: "integer" },
    public_project_count: { type: "integer" },
    public_repo_count: { type: "integer" },
    /** The totals are 0 unless the caller is an administrator. */
    total_project_count: { type: "integer" },
    total_repo_count: { type: "integer" },
    /** Bytes of all blobs, each once. */
    total_storage_consumption: { type: "integer" },
    /** When those bytes were summed up. Absent if that was within the last five seconds. */
    sampan_storage_time: time,
  },
} as const;
export type ApiStatistic = XStatic<typeof statisticSchema>;

const searchRepositorySchema = {
  type: "object",
  required: ["repository_name", "project_name", "project_id", "project_public", "artifact_count"],
  properties: {
    repository_name: { type: "string" },
    project_name: { type: "string" },
    project_id: { type: "integer" },
    project_public: { type: "boolean" },
    /** Present if the project is internal. */
    project_internal: { type: "boolean" },
    artifact_count: { type: "integer" },
  },
} as const;
export type ApiSearchRepository = XStatic<typeof searchRepositorySchema>;

export const searchSchema = {
  type: "object",
  required: ["project", "repository"],
  properties: {
    project: { type: "array", items: projectSchema },
    repository: { type: "array", items: searchRepositorySchema },
  },
} as const;
export type ApiSearch = XStatic<typeof searchSchema>;

export const searchKinds = ["tag", "digest", "label"] as const;
export type SearchKind = (typeof searchKinds)[number];

const foundArtifactSchema = {
  type: "object",
  required: ["repository_name", "digest", "tags", "match", "value", "size", "push_time"],
  properties: {
    repository_name: { type: "string" },
    digest: { type: "string" },
    /** The tag that matched, or else the first few tags. */
    tags: { type: "array", items: { type: "string" } },
    /** `blob` is the digest of a layer or of the config. */
    match: { type: "string", enum: [...searchKinds, "blob"] },
    /** The whole tag, digest or label that matched. */
    value: { type: "string" },
    size: { type: "integer" },
    push_time: time,
  },
} as const;
export type ApiFoundArtifact = XStatic<typeof foundArtifactSchema>;

export const artifactSearchSchema = {
  type: "object",
  required: ["artifacts", "complete"],
  properties: {
    artifacts: { type: "array", items: foundArtifactSchema },
    /** False if the search stopped at its limit on results or on work. */
    complete: { type: "boolean" },
  },
} as const;
export type ApiArtifactSearch = XStatic<typeof artifactSearchSchema>;
