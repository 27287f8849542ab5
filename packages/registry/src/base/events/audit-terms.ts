// Maps an event to its resource, resource type and operation in the audit log, using Harbor's terms
// where it has them. Users search by these terms, and the event index stores them.

import type { AuditOperation, AuditResourceType } from "../schema/event.ts";
import type { EventBody, OutboxEvent } from "./event.ts";

export interface AuditTerms {
  /** The object of the operation: `team/app:1.0`, a project name or a user name. */
  readonly resource: string;
  readonly resourceType: AuditResourceType;
  readonly operation: AuditOperation;
}

export function auditTermsOf(event: OutboxEvent): AuditTerms {
  switch (event.type) {
    case "artifact.pushed":
      return { resource: artifactOf(event), resourceType: "artifact", operation: "create" };
    case "artifact.deleted":
      return { resource: artifactOf(event), resourceType: "artifact", operation: "delete" };
    case "artifact.pulled":
      return { resource: artifactOf(event), resourceType: "artifact", operation: "pull" };
    case "tag.deleted":
      return terms("tag", "delete", `${event.repository}:${event.tag}`);
    case "tag.version-raised":
      return terms("tag", "update", `${event.repository}:${event.tag}`);
    case "repository.deleted":
      return terms("repository", "delete", event.repository);
    case "retention.finished":
      return terms("repository", "retention", event.repository);
    case "scan.finished":
      return terms("artifact", "scan", `${event.repository}@${event.digest}`);
    case "replication.finished":
      return terms("repository", "replicate", event.repository);
    case "project.created":
      return terms("project", "create", event.project);
    case "project.updated":
      return terms("project", "update", event.project);
    case "project.deleted":
      return terms("project", "delete", event.project);
    case "quota.nearly-full":
      return terms("quota", "warn", event.project);
    case "quota.exceeded":
      return terms("quota", "exceed", event.project);
    case "user.password-changed":
      return terms("user", "update", event.user);
    case "user.logged-in":
      return terms("user", "login", event.user);
    case "user.login-failed":
      return terms("user", "login", event.actor);
    case "user.logged-out":
      return terms("user", "logout", event.user);
    case "managed":
      return terms(event.resource, event.verb ?? event.operation, managedName(event));
  }
}

/** Returns Harbor's name for the event's type, such as `create_artifact`. */
export function eventTypeOf(event: OutboxEvent): string {
  const { operation, resourceType } = auditTermsOf(event);
  return `${operation}_${resourceType}`;
}

/** Parses a comma-separated list of such names. */
export function parseEventTypes(value: unknown): ReadonlySet<string> {
  const text = typeof value === "string" ? value : "";
  return new Set(text.split(",").flatMap((name) => name.trim().toLowerCase() || []));
}

/** A name that is unique only within its project is prefixed with the project's name. */
function managedName(event: EventBody & { readonly type: "managed" }): string {
  const { resource, name, project } = event;
  const isOfProject = [
    "member",
    "label",
    "immutable-tag",
    "preheat-policy",
    "webhook-policy",
  ].includes(resource);
  return project !== null && isOfProject ? `${project}/${name}` : name;
}

function terms(
  resourceType: AuditResourceType,
  operation: AuditOperation,
  resource: string,
): AuditTerms {
  return { resource, resourceType, operation };
}

function artifactOf(event: {
  readonly repository: string;
  readonly digest: string;
  readonly tags: readonly string[];
}): string {
  const [tag] = event.tags;
  return tag === undefined ? `${event.repository}@${event.digest}` : `${event.repository}:${tag}`;
}
