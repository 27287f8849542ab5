// Preheat policies, and the three JSON strings in which Harbor's API carries their settings.

import type { Result } from "@sampan/env";
import { isObject, tryParseJson } from "@sampan/env/parse";
import { type ProjectName, parseSelector } from "../../base/index.ts";
import { invalid } from "./instance.core.ts";

export type Trigger =
  | { readonly type: "manual" | "event_based" }
  | { readonly type: "scheduled"; readonly cron: string };

export interface Selection {
  /** Patterns. The repository is matched without its project. */
  readonly repository: string;
  readonly tag: string;
  /** An image needs all of these labels. */
  readonly labels: readonly string[];
}

/** Which nodes load the image. Empty values leave the choice to the provider. */
export interface Reach {
  readonly scope: string;
  readonly zone: string;
  readonly clusterIds: readonly number[];
}

export interface Settings {
  readonly selection: Selection;
  readonly trigger: Trigger;
  readonly reach: Reach;
  /** The strings as they were sent, because clients compare them with what they read back. */
  readonly texts: SettingsTexts;
}

export interface SettingsTexts {
  readonly filters: string;
  readonly trigger: string;
  readonly extraAttrs: string;
}

export interface PolicyFields extends Settings {
  readonly name: string;
  readonly description: string;
  readonly instanceId: number;
  readonly enabled: boolean;
}

export interface Policy extends PolicyFields {
  readonly id: number;
  readonly projectId: number;
  readonly project: ProjectName;
  readonly createdMs: number;
  readonly updatedMs: number;
}

export function followsEvents({ enabled, trigger }: Policy): boolean {
  return enabled && trigger.type === "event_based";
}

/** It is read from the text, which release 0.3.0 stores unchanged. */
export function selectsModels({ texts }: Policy): boolean {
  return fieldsOf(tryParseJson(texts.extraAttrs))["models"] === true;
}

export function selectorsOf({ repository, tag }: Selection) {
  return {
    repositories: [{ pattern: repository, excludes: false }],
    tags: [{ pattern: tag, excludes: false }],
  };
}

/** Only the syntax of the patterns is checked here; what they can match depends on the project. */
export function parseSettings(texts: SettingsTexts): Result<Settings, string> {
  const selection = parseFilters(texts.filters);
  if (!selection.ok) return selection;
  const trigger = parseTrigger(texts.trigger);
  if (!trigger.ok) return trigger;
  const reach = parseReach(texts.extraAttrs);
  if (!reach.ok) return reach;
  const value = { selection: selection.value, trigger: trigger.value, reach: reach.value, texts };
  return { ok: true, value };
}

/** Returns no fields for anything but an object. */
export function fieldsOf(json: unknown): Readonly<Record<string, unknown>> {
  return isObject(json) ? json : {};
}

function parseFilters(text: string): Result<Selection, string> {
  const json = tryParseJson(text);
  if (!Array.isArray(json)) {
    return invalid('filters must be a JSON list such as [{"type":"tag","value":"v*"}]');
  }
  const values = new Map<string, string>();
  for (const { type, value } of json.map(fieldsOf)) {
    // As in Harbor, the project's pull policies take the place of these two filters.
    if (type === "signature" || type === "vulnerability") continue;
    if (type !== "repository" && type !== "tag" && type !== "label") {
      return invalid("the type of a filter must be repository, tag or label");
    }
    if (typeof value !== "string") return invalid(`the ${type} filter must be a string`);
    if (values.has(type)) return invalid(`there is more than one ${type} filter; use {a,b}`);
    const pattern = type === "label" || value.trim() === "" ? null : parseSelector(value.trim());
    if (pattern?.ok === false) return invalid(`invalid ${type} filter: ${pattern.error}`);
    values.set(type, value.trim());
  }
  const labels = (values.get("label") ?? "").split(",").map((label) => label.trim());
  const value = {
    repository: values.get("repository") || "**",
    tag: values.get("tag") || "**",
    labels: labels.filter((label) => label !== ""),
  };
  return { ok: true, value };
}

function parseTrigger(text: string): Result<Trigger, string> {
  const { type, trigger_setting: setting } = fieldsOf(tryParseJson(text));
  if (type === "manual" || type === "event_based") return { ok: true, value: { type } };
  if (type !== "scheduled") {
    return invalid("trigger must be JSON with the type manual, scheduled or event_based");
  }
  const { cron } = fieldsOf(setting);
  if (typeof cron === "string") return { ok: true, value: { type, cron } };
  return invalid("a scheduled trigger needs trigger_setting.cron");
}

const scopes: readonly unknown[] = ["", "single_seed_peer", "all_seed_peers", "all_peers"];

function parseReach(text: string): Result<Reach, string> {
  const json = text === "" ? {} : tryParseJson(text);
  if (json !== null && !isObject(json)) return invalid("extra_attrs must be a JSON object");
  const { scope = "", zone = "", cluster_ids: clusterIds = [], models = false } = fieldsOf(json);
  if (typeof models !== "boolean") return invalid("models must be true or false");
  if (typeof scope !== "string" || !scopes.includes(scope)) {
    return invalid("scope must be single_seed_peer, all_seed_peers or all_peers");
  }
  if (typeof zone !== "string") return invalid("zone must be a string");
  if (zone !== "" && scope.includes("seed")) return invalid("a zone needs the scope all_peers");
  if (!Array.isArray(clusterIds) || !clusterIds.every((id) => Number.isSafeInteger(id) && id > 0)) {
    return invalid("cluster_ids must be a list of positive integers");
  }
  return { ok: true, value: { scope, zone, clusterIds } };
}
