// What an event means for the journal: the objects that it names, and the kind of rule that it changed.

import {
  type Digest,
  parseDigest,
  parseRepositoryName,
  type RepositoryName,
} from "@sampan/oci/model";
import type { AuditResourceType, OutboxEvent, ProjectIdentity } from "../../base/index.ts";
import { copyChangeIn, type Subject } from "../../content/index.ts";
import type { DeletionEntry, History } from "./entries.core.ts";

export interface Change {
  readonly subject: Subject;
  readonly history?: History;
  /** Set if the change decides how the object was deleted, should it be absent now. */
  readonly ending?: Pick<DeletionEntry, "isPermanent" | "purgedWith" | "endings">;
}

/** Any other resource counts as a rule, so that the loss of a new kind of setting is never overlooked. */
const notRules: ReadonlySet<AuditResourceType> = new Set([
  "artifact",
  "artifact-label",
  "backup",
  "health-finding",
  "health-mute",
  "job",
  "label",
  "replication",
  "repository",
  "tag",
] as const);

/** It purges to make space, which does not withdraw the content. No user can have this name. */
const evictor = "GARBAGE_COLLECTION";

/** Returns true if the event causes a row. Pulls, logins and the results of jobs cause none. */
export function isJournaled(event: OutboxEvent): boolean {
  return changesIn(event).length > 0 || ruleChangedBy(event) !== null || lacksLabelId(event);
}

export function ruleChangedBy(event: OutboxEvent): AuditResourceType | null {
  if (event.type === "project.updated") return "project";
  if (event.type === "user.password-changed") return "user";
  if (event.type !== "managed") return null;
  // Work that was stopped or paused goes on if that is lost, and it may delete or send.
  const isStop = ["job", "replication"].includes(event.resource) && event.operation === "update";
  if (notRules.has(event.resource) && !isStop) return null;
  return ["purge", "warn", "fail"].includes(event.operation) ? null : event.resource;
}

export function changesAnonymousAccess(event: OutboxEvent): boolean {
  if (event.type !== "managed" || event.resource !== "configuration") return false;
  return event.name.split(",").includes("anonymous_access");
}

export function isPurgeByUser(event: OutboxEvent): boolean {
  if (event.type !== "managed" || event.operation !== "purge") return false;
  return event.withdrawsNothing !== true && event.actor !== evictor;
}

/** Release 0.5.0 names a label only by its name, so only a fill finds what has changed. */
export function lacksLabelId(event: OutboxEvent): boolean {
  return event.type === "managed" && event.resource === "label" && event.labelId === undefined;
}

export function changesIn(event: OutboxEvent): Change[] {
  const arrival = { history: { arrivedMs: event.occurredMs }, ending: {} };
  switch (event.type) {
    case "artifact.pushed": {
      const { repository, digest, tags } = event;
      return [
        { subject: { type: "repository", repository }, ...arrival },
        { subject: { type: "manifest", repository, digest }, ...arrival },
        ...tags.map((tag): Change => ({ subject: { type: "tag", repository, tag }, ...arrival })),
      ];
    }
    case "artifact.deleted": {
      const { repository, digest, tags } = event;
      const isPermanent = event.isPermanent === true;
      const ending = isPermanent ? { purgedWith: digest } : {};
      return [
        {
          subject: { type: "manifest", repository, digest },
          history: { removedMs: event.occurredMs },
          ending: endingOf(event, isPermanent),
        },
        ...tags.map((tag): Change => ({ subject: { type: "tag", repository, tag }, ending })),
      ];
    }
    case "tag.deleted":
    case "tag.version-raised":
      return [
        { subject: { type: "tag", repository: event.repository, tag: event.tag }, ending: {} },
      ];
    case "repository.deleted":
      return [{ subject: { type: "repository", repository: event.repository } }];
    case "project.created":
      return [{ subject: { type: "project", project: event.project }, ...arrival }];
    case "project.updated":
    case "project.deleted":
      return [{ subject: { type: "project", project: event.project } }];
    case "managed":
      return managedChanges(event);
    default:
      return [];
  }
}

function managedChanges(event: OutboxEvent & { readonly type: "managed" }): Change[] {
  const { resource, name, labelId, occurredMs } = event;
  const copy = copyChangeIn(event);
  if (copy !== null) {
    const subject = { type: "manifest", repository: copy.repository, digest: copy.copy } as const;
    return [{ subject, ...(!copy.isRemoved && { ending: {} }) }];
  }
  if (resource === "label" && labelId !== undefined) {
    return [{ subject: { type: "label", id: labelId } }];
  }
  const isPurge = resource === "artifact" && isPurgeByUser(event);
  const manifest = isPurge || resource === "artifact-label" ? manifestIn(name) : null;
  if (manifest === null) return [];
  const subject = { type: "manifest", ...manifest } as const;
  if (isPurge) return [{ subject, ending: endingOf(event, true) }];
  return [
    { subject, history: labelId === undefined ? {} : { labelledMs: { [labelId]: occurredMs } } },
  ];
}

function endingOf(
  { inProject, occurredMs }: { readonly inProject?: ProjectIdentity; readonly occurredMs: number },
  isPermanent: boolean,
) {
  const how = isPermanent && { isPermanent };
  return {
    ...how,
    ...(inProject && { endings: [{ ...inProject, deletedMs: occurredMs, ...how }] }),
  };
}

/** Parses the `REPOSITORY@DIGEST` at the end of an event's name. */
function manifestIn(name: string): { repository: RepositoryName; digest: Digest } | null {
  const [path = "", hash = ""] = name.slice(name.lastIndexOf(" ") + 1).split("@");
  const [repository, digest] = [parseRepositoryName(path), parseDigest(hash)];
  return repository.ok && digest.ok ? { repository: repository.value, digest: digest.value } : null;
}
