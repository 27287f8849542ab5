// Converts between plain settings and the three JSON strings of a preheat policy, for clients.

import type { ApiPreheatPolicy } from "./preheat.ts";

export const preheatScopes = ["single_seed_peer", "all_seed_peers", "all_peers"] as const;

/** An empty string or list means that the setting is absent. */
export interface PreheatSettings {
  readonly repository: string;
  readonly tag: string;
  /** Label names, separated by commas. */
  readonly label: string;
  readonly trigger: "manual" | "scheduled" | "event_based";
  readonly cron: string;
  readonly scope: string;
  readonly zone: string;
  readonly clusterIds: readonly number[];
  /** Selects AI models as well as images. */
  readonly models?: boolean;
}

type Encoded = Partial<Pick<ApiPreheatPolicy, "filters" | "trigger" | "extra_attrs">>;

/** The policy must come from a server, which has validated the strings. */
export function decodePreheatSettings(policy: Encoded): PreheatSettings {
  const filters: { type: string; value: string }[] = JSON.parse(policy.filters || "[]") ?? [];
  const filter = (wanted: string) => filters.find(({ type }) => type === wanted)?.value;
  const trigger = JSON.parse(policy.trigger || "{}");
  const extra = JSON.parse(policy.extra_attrs || "{}");
  return {
    repository: filter("repository") || "**",
    tag: filter("tag") || "**",
    label: filter("label") ?? "",
    trigger: trigger?.type ?? "manual",
    cron: trigger?.trigger_setting?.cron ?? "",
    scope: extra?.scope ?? "",
    zone: extra?.zone ?? "",
    clusterIds: extra?.cluster_ids ?? [],
    models: extra?.models === true,
  };
}

export function encodePreheatSettings(settings: PreheatSettings): Required<Encoded> {
  const { trigger, scope, zone, clusterIds } = settings;
  const filters = (["repository", "tag", "label"] as const)
    .filter((type) => settings[type] !== "")
    .map((type) => ({ type, value: settings[type] }));
  const cron = trigger === "scheduled" ? settings.cron : "";
  return {
    filters: JSON.stringify(filters),
    trigger: JSON.stringify({ type: trigger, trigger_setting: { cron } }),
    extra_attrs: JSON.stringify({
      scope: scope || undefined,
      zone: zone || undefined,
      cluster_ids: clusterIds.length > 0 ? clusterIds : undefined,
      models: settings.models || undefined,
    }),
  };
}
