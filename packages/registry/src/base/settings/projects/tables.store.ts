// The records of projects, and their indexes.

import type { ProjectName } from "../../core/project-name.ts";
import { project, u32 } from "../../meta/key-formats.ts";
import { empty, json, table } from "../../meta/table.ts";
import { findRow } from "../../meta/table-scans.ts";
import { type CveAllowlist, emptyAllowlist } from "./allowlist.core.ts";

export interface Routing {
  /** The host for which a proxy cache project answers without its prefix. */
  readonly mirrorHost?: string | undefined;
  /** While its mirror is off, the cache still requests the images of this host from its endpoint. */
  readonly formerMirrorHost?: string | undefined;
  /** The members of a virtual project, in order. The name is used only after a member's deletion. */
  readonly virtualOf?: readonly { readonly id: number; readonly name: ProjectName }[];
}

export interface Project extends Routing {
  readonly id: number;
  readonly name: ProjectName;
  /** Anyone may pull. */
  readonly public: boolean;
  /** Every account may pull. A project is not both public and internal. */
  readonly internal?: boolean;
  readonly owner: string;
  /** The owner's user ID, or 0 if the owner is not a user, for example a robot. */
  readonly ownerId: number;
  /** Harbor's project metadata, except for `public`. */
  readonly metadata: ProjectMetadata;
  /** The vulnerabilities that do not block a pull, unless the project reuses the system's list. */
  readonly cveAllowlist: CveAllowlist;
  /** The project with the settings of the minimums. `effectiveProject` adds it; it is never stored. */
  readonly minimum?: Project;
  /** The upstream registry of a proxy cache project. It never changes. */
  readonly registryId?: number;
  /** When `lazy_pull` was turned on. Absent if it is off, was always on, or release 0.4.0 set it. */
  readonly lazyPullSinceMs?: number;
  /** Wall clock, milliseconds since the epoch. */
  readonly createdMs: number;
  readonly updatedMs: number;
}

export type ProjectMetadata = Readonly<Record<string, string>>;

/** `birthTs` identifies the creating transaction, so that a retry recognizes its own commit. */
export type ProjectRecord = Project & {
  readonly birthTs: string;
  /** Absent if release 0.6.0 or an earlier one wrote it, which did not mark the replicas of projects. */
  readonly marksReplicas?: true;
  /** When a user last made it more open. It only rises, and older closings in the journal are void. */
  readonly openedMs?: number;
};

/** Older records lack these fields. */
type OptionalField = "ownerId" | "metadata" | "cveAllowlist";

const storedProject = json<Partial<ProjectRecord> & Omit<ProjectRecord, OptionalField>>();

export const projectRecords = table<ProjectName, ProjectRecord>({
  prefix: "SP",
  key: project,
  value: {
    encode: storedProject.encode,
    decode(bytes) {
      const record = storedProject.decode(bytes);
      const { ownerId = 1, metadata = {}, cveAllowlist = emptyAllowlist } = record;
      return { ...record, ownerId, metadata, cveAllowlist };
    },
  },
  name: "the project",
  repair: "custom",
});

/** The settings that replace a lost pull policy, which may have had any of them. */
export const strictestPolicy: ProjectMetadata = {
  prevent_vul: "true",
  prevent_vul_kernel_headers: "true",
  prevent_vul_strict_coverage: "true",
  enable_content_trust: "true",
  enable_content_trust_cosign: "true",
};

/** Not for the minimums, where the added key would allow a project's own allowlist. */
export const strictestProjectPolicy: ProjectMetadata = {
  ...strictestPolicy,
  reuse_sys_cve_allowlist: "false",
};

export const strictestSettings: ProjectMetadata = {
  ...strictestProjectPolicy,
  trash_retention: "365d",
};

export const projectIds = table({
  prefix: "Sp",
  key: u32,
  value: json<{ readonly name: ProjectName }>(),
  name: "the name of the project",
  async repair({ transaction }, id) {
    const row = await findRow(transaction, projectRecords, ({ value }) => value.id === id);
    return row && { name: row.id };
  },
});

/** Lists the public and the internal projects. */
export const publicProjects = table({
  prefix: "SC",
  key: project,
  value: empty,
  name: "the public project",
  repair: "delete",
});
