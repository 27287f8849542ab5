// Repositories, the artifacts in them, and their tags.

import type { XStatic } from "typebox/schema";
import { time } from "./api.ts";
import { labelSchema } from "./label.ts";
import { lazyPullSchema } from "./lazy-pull.ts";
import { modelSchema } from "./model.ts";
import { runningSchema } from "./running.ts";
import { sbomOverviewSchema } from "./sbom.ts";
import { scanOverviewSchema } from "./scan.ts";

export const repositorySchema = {
  type: "object",
  required: ["id", "project_id", "name", "artifact_count", "creation_time", "update_time"],
  properties: {
    id: { type: "integer" },
    project_id: { type: "integer" },
    name: { type: "string" },
    description: { type: "string" },
    artifact_count: { type: "integer" },
    pull_count: { type: "integer" },
    creation_time: time,
    update_time: time,
    /** Bytes at `size_time`. Only a list that is sorted by size has it, once it has been measured. */
    size: { type: "integer" },
    size_time: time,
    /** In such a list, if the caller may see the size. An `outdated` one predates the last change. */
    size_state: { type: "string", enum: ["current", "outdated", "unmeasured"] },
  },
} as const;
export type ApiRepository = XStatic<typeof repositorySchema>;

/** Clients send a whole repository; only its description can be changed. */
export const repositoryUpdateSchema = {
  type: "object",
  properties: { description: { type: ["string", "null"], maxLength: 65_536 } },
} as const;

export const tagSchema = {
  type: "object",
  required: ["id", "name", "push_time", "immutable"],
  properties: {
    id: { type: "integer" },
    repository_id: { type: "integer" },
    artifact_id: { type: "integer" },
    name: { type: "string" },
    push_time: time,
    /** Updated some seconds after a pull by this tag. In the year 1 if there was none. */
    pull_time: time,
    immutable: { type: "boolean" },
  },
} as const;
export type ApiTag = XStatic<typeof tagSchema>;

export const accessorySchema = {
  type: "object",
  required: ["id", "artifact_id", "digest", "type", "size", "creation_time"],
  properties: {
    id: { type: "integer" },
    artifact_id: { type: "integer" },
    subject_artifact_id: { type: "integer" },
    subject_artifact_digest: { type: "string" },
    subject_artifact_repo: { type: "string" },
    size: { type: "integer" },
    digest: { type: "string" },
    /** `signature.cosign`, `signature.notation`, `sbom.harbor`, or `subject.accessory`. */
    type: { type: "string" },
    icon: { type: "string" },
    creation_time: time,
  },
} as const;
export type ApiAccessory = XStatic<typeof accessorySchema>;

/** The result of verifying one signature against the project's trusted signers. */
export const artifactSignatureSchema = {
  type: "object",
  required: ["format", "valid"],
  properties: {
    /** `cosign` or `notation`. */
    format: { type: "string" },
    valid: { type: "boolean" },
    /** If valid: the name of the trusted signer. */
    signer: { type: "string" },
    /** If valid: the key's fingerprint, the keyless identity or the certificate's subject. */
    identity: { type: "string" },
    /**
     * If not valid: `unknown-signer`, `expired`, `wrong-digest`, `attestation`, `invalid`, or
     * `unverified` if the project has no trusted signers.
     */
    reason: { type: "string" },
    message: { type: "string" },
    /** Only with `with_index_signature`: the signature is on this index, which lists the artifact. */
    index_digest: { type: "string" },
  },
} as const;
export type ApiArtifactSignature = XStatic<typeof artifactSignatureSchema>;

const annotations = { type: "object", additionalProperties: { type: "string" } } as const;

/** A child of an index. */
export const artifactReferenceSchema = {
  type: "object",
  required: ["parent_id", "child_id", "child_digest"],
  properties: {
    parent_id: { type: "integer" },
    child_id: { type: "integer" },
    child_digest: { type: "string" },
    platform: {
      type: "object",
      properties: {
        architecture: { type: "string" },
        os: { type: "string" },
        /** Harbor's own names, quotes and all. */
        "'os.version'": { type: "string" },
        variant: { type: "string" },
      },
    },
    annotations,
    urls: { type: "array", items: { type: "string" } },
  },
} as const;
export type ApiArtifactReference = XStatic<typeof artifactReferenceSchema>;

export const artifactSchema = {
  type: "object",
  required: ["id", "type", "digest", "manifest_media_type", "size", "push_time"],
  properties: {
    id: { type: "integer" },
    /** The digest of a picture for the type, at /icons/{digest}. */
    icon: { type: "string" },
    type: { type: "string" },
    project_id: { type: "integer" },
    repository_id: { type: "integer" },
    repository_name: { type: "string" },
    digest: { type: "string" },
    media_type: { type: "string" },
    manifest_media_type: { type: "string" },
    artifact_type: { type: "string" },
    size: { type: "integer" },
    push_time: time,
    /** Updated some seconds after a pull. In the year 1 if there was none. */
    pull_time: time,
    tags: { anyOf: [{ type: "array", items: tagSchema }, { type: "null" }] },
    labels: { type: "array", items: labelSchema },
    /** Fields from the config. For an image: architecture, os, created, author and config. */
    extra_attrs: { type: "object", additionalProperties: true },
    /** Not in Harbor. Only for the type `CNAI`, and absent if the manifest is an index or unreadable. */
    model: modelSchema,
    annotations,
    references: { type: "array", items: artifactReferenceSchema },
    accessories: { type: "array", items: accessorySchema },
    inherited_accessories: { type: "array", items: accessorySchema },
    /** Only with `with_signature`. Valid ones come first, and equal results are listed once. */
    signatures: { type: "array", items: artifactSignatureSchema },
    /** Only with `with_scan_overview`, and only if a scan of the artifact has been requested. */
    scan_overview: scanOverviewSchema,
    /** Only with `with_sbom_overview`, and only if an SBOM has been requested. */
    sbom_overview: sbomOverviewSchema,
    /** Only with `with_lazy_pull`, and only if the artifact has or is an eStargz copy, or was to get one. */
    lazy_pull: lazyPullSchema,
    /** Only with `with_running` and a login, and only if any node reports its containers. */
    running: runningSchema,
    /** Links to additions, such as the build history or a chart's values. */
    addition_links: {
      type: "object",
      additionalProperties: {
        type: "object",
        properties: { href: { type: "string" }, absolute: { type: "boolean" } },
      },
    },
  },
} as const;
export type ApiArtifact = XStatic<typeof artifactSchema>;
