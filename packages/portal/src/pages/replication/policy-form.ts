// Converts between the policy form and the API.

import type {
  ApiReplicationFilter,
  ApiReplicationPolicy,
  ApiReplicationPolicyRequest,
} from "@sampan/registry/schema";
import { joinPatterns } from "../../components/patterns.ts";
import { type Schedule, scheduleOf } from "../../components/schedule.ts";

/** In KiB per second, the unit of the API. */
export const speedUnits = { "KiB/s": 1, "MiB/s": 1024, "Mbit/s": 1_000_000 / 8 / 1024 } as const;

export interface PolicyForm {
  name: string;
  description: string;
  direction: "push" | "pull";
  registryId: string;
  trigger: ApiReplicationPolicy["trigger"]["type"];
  schedule: Schedule;
  repositories: string;
  tags: string;
  excludedTags: string;
  labels: string[];
  excludedLabels: string[];
  platforms: string;
  /** `image`, `model`, or "" for all types. */
  resource: string;
  /** The API allows several filters of one kind. These have no field of their own. */
  otherFilters: ApiReplicationFilter[];
  namespace: string;
  flatten: string;
  deletion: boolean;
  override: boolean;
  enabled: boolean;
  /** Empty for no limit. */
  speed: number | string;
  speedUnit: keyof typeof speedUnits;
  chunked: boolean;
  singleActive: boolean;
}

export function policyFormOf(policy: ApiReplicationPolicy | undefined): PolicyForm {
  const otherFilters = [...(policy?.filters ?? [])];
  function take(type: string, decoration = "matches"): string[] {
    const index = otherFilters.findIndex(
      (filter) => filter.type === type && (filter.decoration ?? "matches") === decoration,
    );
    return index < 0 ? [] : otherFilters.splice(index, 1).flatMap(({ value }) => value);
  }
  const speed = Math.max(policy?.speed ?? 0, 0);
  const speedUnit = speed % 1024 === 0 ? "MiB/s" : "KiB/s";
  return {
    name: policy?.name ?? "",
    description: policy?.description ?? "",
    direction: policy?.src_registry.id ? "pull" : "push",
    registryId: String(policy?.src_registry.id || policy?.dest_registry.id || ""),
    trigger: policy?.trigger.type ?? "manual",
    schedule: scheduleOf(policy?.trigger.trigger_settings.cron ?? "0 0 0 * * *"),
    repositories: take("name")[0] ?? "",
    tags: take("tag")[0] ?? "",
    excludedTags: take("tag", "excludes")[0] ?? "",
    labels: take("label"),
    excludedLabels: take("label", "excludes"),
    platforms: policy?.platforms?.join(", ") ?? "",
    resource: take("resource").find((value) => value !== "artifact") ?? "",
    otherFilters,
    namespace: policy?.dest_namespace ?? "",
    flatten: String(policy?.dest_namespace_replace_count ?? 1),
    deletion: policy?.deletion ?? false,
    override: policy?.override ?? true,
    enabled: policy?.enabled ?? true,
    speed: speed / speedUnits[speedUnit] || "",
    speedUnit,
    chunked: policy?.copy_by_chunk ?? false,
    singleActive: policy?.single_active_replication ?? false,
  };
}

/** `before` is the policy that is being edited. Its patterns are not rewritten. */
export function policyRequest(
  form: PolicyForm,
  before?: ApiReplicationPolicy,
): ApiReplicationPolicyRequest {
  const pattern = (text: string): string =>
    before?.filters.some(({ value }) => value === text) ? text : joinPatterns(text);
  const filters: ApiReplicationFilter[] = [
    { type: "name", value: pattern(form.repositories) },
    { type: "tag", value: pattern(form.tags), decoration: "matches" },
    { type: "tag", value: pattern(form.excludedTags), decoration: "excludes" },
    { type: "label", value: form.labels, decoration: "matches" },
    { type: "label", value: form.excludedLabels, decoration: "excludes" },
    { type: "resource", value: form.resource },
    ...form.otherFilters,
  ];
  const remote = { id: Number(form.registryId) };
  const isEventBased = form.trigger === "event_based";
  return {
    name: form.name.trim(),
    description: form.description,
    src_registry: form.direction === "pull" ? remote : { id: 0 },
    dest_registry: form.direction === "push" ? remote : { id: 0 },
    trigger: {
      type: form.trigger,
      trigger_settings: form.trigger === "scheduled" ? { cron: form.schedule.cron } : {},
    },
    filters: filters.filter(({ value }) => value.length > 0),
    platforms: form.platforms.match(/[^\s,，]+/g) ?? [],
    dest_namespace: namespaceOf(form),
    dest_namespace_replace_count: Number(form.flatten),
    deletion: form.deletion && isEventBased,
    override: form.override,
    enabled: form.enabled,
    // Rounding down could turn a small limit into 0, which means no limit.
    speed: Math.ceil(Number(form.speed) * speedUnits[form.speedUnit]),
    copy_by_chunk: form.chunked,
    single_active_replication: form.singleActive && !isEventBased,
  };
}

function namespaceOf(form: PolicyForm): string {
  return form.namespace.trim().replace(/^\/+|\/+$/g, "");
}

/** A name that the filter could select, and that name at the destination. */
export function exampleNames(form: PolicyForm): { source: string; destination: string } {
  const [first = ""] = form.repositories
    .replace(/\{([^{},]*)[^{}]*\}/g, "$1")
    .trim()
    .split(/[\s,，]+/);
  const guess = first
    .replace(/^\*\*$/, "")
    .replace("**", "web/app")
    .replaceAll("*", "app");
  const source = /^[\w./-]+$/.test(guess) ? guess : "team/web/app";
  const namespace = namespaceOf(form);
  if (namespace === "") return { source, destination: source };
  const components = source.split("/");
  const rest = components.slice(Math.min(Number(form.flatten), components.length - 1));
  return { source, destination: [namespace, ...rest].join("/") };
}
