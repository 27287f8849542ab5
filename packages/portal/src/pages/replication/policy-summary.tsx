// Describes a policy and its state in words and badges.

import { Badge, Group } from "@mantine/core";
import type {
  ApiReplicationFilter,
  ApiReplicationPolicy,
  ApiReplicationStatus,
} from "@sampan/registry/schema";
import { ArrowDownToLine, ArrowUpFromLine } from "lucide-react";
import type { ReactNode } from "react";
import { ScheduleText } from "../../components/schedule-input.tsx";
import { StatusBadge } from "../../components/values.tsx";
import { text, useText } from "./messages.ts";

export function policyLink(id: number): string {
  return `/admin/replication/${id}`;
}

export function executionLink(policyId: number, id: number): string {
  return `${policyLink(policyId)}/executions/${id}`;
}

export function filterText({ type, value, decoration }: ApiReplicationFilter): string {
  if (type === "resource") return resourceText(value);
  const names = decoration === "excludes" ? excludingNames : matchingNames;
  return text("filter", { name: text(names[type]), value: [value].flat().join(", ") });
}

export function resourceText(value: ApiReplicationFilter["value"]): string {
  if (value === "model") return text("modelsOnly");
  return text(value === "image" ? "imagesOnly" : "allTypes");
}

const matchingNames = { name: "repositories", tag: "tags", label: "labels" } as const;
const excludingNames = {
  name: "repositories",
  tag: "excludedTags",
  label: "excludedLabels",
} as const;

/** Removes the request from an error, so that its cause fits in a table. The task's log has both. */
export function shortError(message: string | undefined): string | undefined {
  return message?.replace(/\b[A-Z]+ https?:\/\/\S+ returned (?=\d{3})/, "HTTP ");
}

export function flattenText(levels: number): string {
  if (levels === 0) return text("flattenNone");
  return levels < 0 ? text("flattenAll") : text("flattenLevels", { count: levels });
}

export function Direction({ policy }: { readonly policy: ApiReplicationPolicy }): ReactNode {
  const t = useText();
  const isPush = policy.src_registry.id === 0;
  const { name } = isPush ? policy.dest_registry : policy.src_registry;
  const Icon = isPush ? ArrowUpFromLine : ArrowDownToLine;
  return (
    <Group gap={6} wrap="nowrap">
      <Icon size={14} style={{ flex: "none" }} />
      <span>{t(isPush ? "pushTo" : "pullFrom", { name })}</span>
    </Group>
  );
}

export function Trigger({ policy }: { readonly policy: ApiReplicationPolicy }): ReactNode {
  const t = useText();
  const { type, trigger_settings: settings } = policy.trigger;
  return type === "scheduled" ? <ScheduleText cron={settings.cron} /> : t(type);
}

const stateColors = {
  disabled: "gray",
  paused: "orange",
  never_run: "gray",
  waiting_for_registry: "orange",
  failing: "red",
  copying: "blue",
  catching_up: "blue",
  up_to_date: "green",
} as const;

export function StateBadge({ status }: { readonly status: ApiReplicationStatus }): ReactNode {
  const t = useText();
  const { state } = status;
  if (state === "succeeded" || state === "failed" || state === "stopped") {
    return <StatusBadge status={status.last_execution?.status ?? state} />;
  }
  return <Badge color={stateColors[state]}>{t(state)}</Badge>;
}
