// The events that the audit log, jobs and webhooks read. An unauthenticated client must not be able to
// fill the log, so anonymous pulls are not events and failed logins are rate-limited.

import type { Finding } from "@sampan/env/health";
import type { Digest, RepositoryName, Tag } from "@sampan/oci/model";
import type { ProjectIdentity, ProjectName } from "../core/project-name.ts";
import type { AuditOperation, AuditResourceType } from "../schema/event.ts";
import type { ApiRetentionRule } from "../schema/retention.ts";

export type EventBody =
  /** Also when only a tag moved to it. `tags` are those that changed. */
  | {
      readonly type: "artifact.pushed";
      readonly repository: RepositoryName;
      readonly digest: Digest;
      readonly mediaType: string;
      readonly tags: readonly Tag[];
      /** Set by a restore or a rollback. */
      readonly restored?: { readonly wasScanned: boolean };
    }
  | {
      readonly type: "artifact.deleted";
      readonly repository: RepositoryName;
      readonly digest: Digest;
      readonly tags: readonly Tag[];
      /** The recycle bin was bypassed on purpose, and not by an eviction. Events of release 0.5.0 lack it. */
      readonly isPermanent?: true;
      /** Events of release 0.5.0 lack it. */
      readonly inProject?: ProjectIdentity;
    }
  /**
   * A pull by a user or robot. Not every pull is logged, and the event follows some seconds later
   * (content/pulls/pull-log.ts).
   */
  | {
      readonly type: "artifact.pulled";
      readonly repository: RepositoryName;
      readonly digest: Digest;
      /** The tags that were pulled; empty for a pull by digest. */
      readonly tags: readonly Tag[];
    }
  | {
      readonly type: "tag.deleted";
      readonly repository: RepositoryName;
      readonly digest: Digest;
      readonly tag: Tag;
    }
  /** Replication raised the version of a tag or of its tombstone, and changed nothing else. */
  | { readonly type: "tag.version-raised"; readonly repository: RepositoryName; readonly tag: Tag }
  | { readonly type: "repository.deleted"; readonly repository: RepositoryName }
  /** A retention run deleted something in the repository. As in Harbor, a dry run emits nothing. */
  | {
      readonly type: "retention.finished";
      readonly repository: RepositoryName;
      readonly policyId: number;
      readonly executionId: number;
      readonly status: "Success" | "Stopped" | "Error";
      readonly total: number;
      readonly retained: number;
      /** The first 100 deletions, each with up to 10 of its tags. */
      readonly deleted: readonly { readonly digest: Digest; readonly tags: readonly Tag[] }[];
      /** The rules that applied to the repository. */
      readonly rules: readonly ApiRetentionRule[];
    }
  /** The scan of one image has ended. The actor is who requested it. */
  | {
      readonly type: "scan.finished";
      readonly repository: RepositoryName;
      readonly digest: Digest;
      readonly scanType: "vulnerability" | "sbom";
      readonly status: "Success" | "Stopped" | "Error";
      readonly reportId: string;
      readonly startMs: number;
      /** The result, in the fields of Harbor's `scan_overview` or `sbom_overview`. */
      readonly report: object;
    }
  /** A replication task has ended. `repository` is the local one. */
  | {
      readonly type: "replication.finished";
      readonly repository: RepositoryName;
      readonly remoteRepository: string;
      readonly direction: "push" | "pull";
      readonly policyId: number;
      readonly executionId: number;
      readonly taskId: number;
      readonly status: "Success" | "Stopped" | "Error";
      readonly resourceType: string;
      /** The number of tags and untagged artifacts, and the first 100 of them. */
      readonly items: number;
      readonly references: readonly string[];
    }
  | { readonly type: "project.created"; readonly project: ProjectName; readonly public: boolean }
  | { readonly type: "project.updated"; readonly project: ProjectName; readonly public: boolean }
  | { readonly type: "project.deleted"; readonly project: ProjectName }
  /** Emitted once when usage crosses the warning threshold (content/quotas/quota.core.ts). */
  | ({ readonly type: "quota.nearly-full" } & QuotaState)
  /** A write exceeded the quota. Emitted once, until storage is freed. */
  | ({ readonly type: "quota.exceeded" } & QuotaState)
  | { readonly type: "user.password-changed"; readonly user: string }
  /** Browser sessions only; other clients authenticate with every request. */
  | { readonly type: "user.logged-in" | "user.logged-out"; readonly user: string }
  /** One or more failed logins under the actor's name (access/auth/verification/failed-logins.ts). */
  | {
      readonly type: "user.login-failed";
      /** An IPv4 address or an IPv6 network; empty if it is unknown. */
      readonly client: string;
      readonly reason: LoginFailureReason;
      readonly attempts: number;
    }
  /** A change through the management API, or a notice. */
  | {
      readonly type: "managed";
      readonly resource: ManagedResource;
      readonly operation: Exclude<
        AuditOperation,
        | "pull"
        | "scan"
        | "replicate"
        | "retention"
        | "login"
        | "logout"
        | "exceed"
        | "stop"
        | "pause"
        | "resume"
      >;
      /** Names an update in the audit log. The journal knows stops and pauses as updates. */
      readonly verb?: "stop" | "pause" | "resume";
      /** The resource's name; for a member, the user name. */
      readonly name: string;
      /** What changed, for the audit log. */
      readonly details?: string | undefined;
      /** The label that was changed, added or removed. Events of release 0.5.0 lack it. */
      readonly labelId?: number;
      /** The purged artifact can be made or fetched again. */
      readonly withdrawsNothing?: true;
      /** The project from whose recycle bin the artifact was purged. Events of release 0.5.0 lack it. */
      readonly inProject?: ProjectIdentity;
      /** The robot is about to expire. Emitted once for each expiry date, if a webhook wants it. */
      readonly expiry?: { readonly robotId: number; readonly expiresS: number };
      /** The backup to `name` failed. A schedule counts its `failures` since the last success. */
      readonly failure?: { readonly failures: number; readonly error: string };
      /** A finding has appeared (`warn`) or cleared (`delete`). Emitted only if a webhook wants it. */
      readonly finding?: Finding & { readonly registry?: string | undefined };
      /** Null for a system-level resource. */
      readonly project: ProjectName | null;
    };

/** `unlisted` is the summary of failures that exceeded the limits on events. */
export type LoginFailureReason =
  "wrong" | "wrong-code" | "no-code" | "disabled" | "expired" | "throttled" | "unlisted";

export type ManagedResource = AuditResourceType;

interface QuotaState {
  readonly project: ProjectName;
  readonly usedBytes: number;
  readonly hardBytes: number;
  /** What was being written, as far as it is known. Older events lack these fields. */
  readonly repository?: RepositoryName;
  readonly digest?: Digest;
  readonly tag?: Tag | undefined;
}

/** The client of the request that caused an event. */
export interface EventSource {
  readonly address?: string;
  /** The kind and ID of the credential, such as `access-token:7`. */
  readonly credential?: string;
}

/** The values are redacted text. One is absent if the field was empty or unknown. */
export interface FieldChange {
  readonly field: string;
  readonly old?: string;
  readonly new?: string;
}

/** An event as it is stored in the outbox. */
export type OutboxEvent = EventBody & {
  /** Wall clock of the process that made the change, milliseconds since the epoch. */
  readonly occurredMs: number;
  readonly actor: string;
  /** Background work has none. */
  readonly source?: EventSource | undefined;
  readonly changes?: readonly FieldChange[];
  /** The sequencer sets it once the audit log has had exclusions (exclusions.ts). */
  readonly audit?: "listed" | "forward-only" | "disabled";
};

/** An event as it is stored in the log. */
export type LogEvent = OutboxEvent & {
  /** The sequence number, consecutive from 1. */
  readonly seq: number;
};

/** A position in the hash chain, from which the next event's hash is computed. */
export interface ChainLink {
  readonly seq: number;
  readonly hash: Uint8Array;
}
