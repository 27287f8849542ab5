// Validates the body that creates or replaces a policy. The checks that need stored data, and the
// cron expression, are left to replication.ts.

import { err, ok, type Result } from "@sampan/env";
import { parseRepositoryName } from "@sampan/oci/model";
import type { ApiReplicationPolicyRequest } from "../../../base/index.ts";
import { parsePlatforms } from "./platforms.core.ts";
import {
  hasEvents,
  type PolicyFields,
  type PolicyFilter,
  type PolicyTrigger,
} from "./policy.core.ts";

type Request = ApiReplicationPolicyRequest;
type FilterRequest = NonNullable<Request["filters"]>[number];

const labelsMax = 32;
const labelCharsMax = 128;

/** `before` is the policy that the request replaces, or null. The error is a message. */
export function parsePolicyRequest(
  request: Request,
  before: PolicyFields | null,
): Result<PolicyFields, string> {
  const name = request.name ?? "";
  if (name.trim() === "") return err("name must not be empty");
  if (/\p{Cc}/u.test(name)) return err("name must not contain control characters");

  const sourceId = request.src_registry?.id ?? 0;
  const destinationId = request.dest_registry?.id ?? 0;
  if ((sourceId === 0) === (destinationId === 0)) {
    return err(
      "set exactly one of src_registry.id (to pull) and dest_registry.id (to push); " +
        "the other side is this registry",
    );
  }

  const destNamespace = request.dest_namespace ?? "";
  if (destNamespace !== "" && !parseRepositoryName(destNamespace).ok) {
    return err(
      `invalid destination namespace ${JSON.stringify(destNamespace)}: expected a project or ` +
        "a path in lowercase, such as mirror or mirror/eu",
    );
  }

  const filters: PolicyFilter[] = [];
  for (const given of request.filters ?? []) {
    const filter = parseFilter(given);
    if (!filter.ok) return filter;
    if (filter.value !== null) filters.push(filter.value);
  }

  const platforms = parsePlatforms(request.platforms ?? before?.platforms ?? []);
  if (!platforms.ok) return platforms;

  const direction = sourceId === 0 ? "push" : "pull";
  const enabled = request.enabled ?? false;

  const trigger = parseTrigger(request.trigger);
  if (!trigger.ok) return trigger;
  const deletion = parseDeletion(request, before);
  if (!deletion.ok) return deletion;
  const isEventBased = trigger.value.type === "event_based";
  const singleActiveReplication = request.single_active_replication ?? false;
  if (singleActiveReplication && isEventBased) {
    return err("single active replication is not allowed for an event-based policy");
  }

  return ok({
    name,
    description: request.description ?? "",
    direction,
    registryId: sourceId === 0 ? destinationId : sourceId,
    destNamespace,
    destNamespaceReplaceCount: request.dest_namespace_replace_count ?? -1,
    filters,
    platforms: platforms.value,
    trigger: trigger.value,
    deletion: deletion.value,
    override: request.override ?? false,
    enabled,
    // Harbor's clients send -1 for no limit, and Harbor returns it as 0.
    speed: Math.max(request.speed ?? 0, 0),
    copyByChunk: request.copy_by_chunk ?? false,
    singleActiveReplication,
  });
}

/** Names the settings that have no effect. Harbor stores them too, so its clients send them. */
export function policyWarnings(policy: PolicyFields, sourceType: string): (string | false)[] {
  const { trigger, deletion, direction, filters } = policy;
  return [
    deletion && !hasEvents(policy) && "deletion: only an event-based policy replicates deletions",
    trigger.type !== "scheduled" &&
      trigger.cron !== undefined &&
      "cron: the trigger is not scheduled",
    trigger.type === "event_based" &&
      direction === "pull" &&
      "trigger: a pull policy has no events",
    sourceType !== "harbor" &&
      filters.some(({ type }) => type === "label") &&
      `label filter: no artifact in a registry of type ${sourceType} has labels`,
  ];
}

/** The flag has two names. A client that reads a policy and sends it back may change only one. */
function parseDeletion(request: Request, before: PolicyFields | null): Result<boolean, string> {
  const older = request.deletion ?? request.replicate_deletion ?? false;
  const newer = request.replicate_deletion ?? older;
  if (older === newer) return ok(newer);
  if (before !== null) return ok(!before.deletion);
  return err("deletion and replicate_deletion are the same setting and must not differ");
}

function parseTrigger(trigger: Request["trigger"]): Result<PolicyTrigger, string> {
  const type = trigger?.type || "manual";
  const given = trigger?.trigger_settings?.cron ?? "";
  const cron = given.trim() && given;
  if (type === "scheduled") {
    return cron === ""
      ? err("a scheduled trigger needs trigger_settings.cron")
      : ok({ type, cron });
  }
  if (type !== "manual" && type !== "event_based") {
    return err(`invalid trigger type "${type}": expected manual, scheduled or event_based`);
  }
  return ok(cron === "" ? { type } : { type, cron });
}

/** Returns null for an empty pattern or list of labels, which selects everything, as in Harbor. */
function parseFilter(filter: FilterRequest): Result<PolicyFilter | null, string> {
  const { type, value } = filter;
  const decoration = filter.decoration || "matches";
  if (decoration !== "matches" && decoration !== "excludes") {
    return err(`invalid filter decoration "${decoration}": expected matches or excludes`);
  }
  if (decoration === "excludes" && (type === "name" || type === "resource")) {
    return err(`a ${type} filter cannot exclude; only tag and label filters can`);
  }
  // Terraform reports a change if a decoration that it omitted reads back as the default.
  const decorated = filter.decoration ? ({ decoration } as const) : {};
  switch (type) {
    case "name":
    case "tag":
      if (typeof value !== "string") return err(`the value of a ${type} filter must be a string`);
      if (value === "") return ok(null);
      return ok(type === "tag" ? { type, value, ...decorated } : { type, value });
    case "label":
      if (!isLabelList(value)) {
        return err(
          `the value of a label filter must be a list of at most ${labelsMax} names, ` +
            `each of 1 to ${labelCharsMax} characters`,
        );
      }
      return ok(value.length === 0 ? null : { type, value, ...decorated });
    case "resource":
      if (value === "image" || value === "model" || value === "artifact")
        return ok({ type, value });
      return err("the value of a resource filter must be model, image or artifact");
    default:
      return err(`invalid filter type "${type ?? ""}": expected name, tag, label or resource`);
  }
}

function isLabelList(value: unknown): value is string[] {
  if (!Array.isArray(value) || value.length > labelsMax) return false;
  return value.every(
    (name) => typeof name === "string" && name !== "" && name.length <= labelCharsMax,
  );
}
