// Displays single values: times, durations, digests, severities and the status of a job.

import { Badge, Loader, Text } from "@mantine/core";
import {
  ArrowDown,
  Check,
  CircleQuestionMark,
  Diamond,
  Minus,
  OctagonX,
  TriangleAlert,
} from "lucide-react";
import type { ReactNode } from "react";
import { createFormats, type Formats } from "../i18n/format.ts";
import { useLanguage } from "../i18n/messages.ts";
import { useCommonText } from "../i18n/shared-messages.ts";
import { useNow } from "./clock.ts";

/** Loading the data of a locale is slow, so each language's formats are created on first use. */
const formats: Record<string, Formats> = {};

export function useFormats(): Formats {
  const language = useLanguage();
  formats[language] ??= createFormats(language);
  return formats[language];
}

/** Shows how long ago, with the exact time as a tooltip. The API sends year 1 for "never". */
export function Time({ value }: { readonly value: string | null | undefined }): ReactNode {
  const format = useFormats();
  const now = useNow();
  const time = new Date(value ?? 0);
  if (!(time.getTime() > 0)) return <NoValue />;
  return (
    <time dateTime={time.toISOString()} title={format.exactTime(time)} className="nowrap">
      {format.relative(time, now)}
    </time>
  );
}

/** Shows a dash until the work has ended. */
export function Duration({ start, end }: { start?: string; end?: string }): ReactNode {
  const format = useFormats();
  if (start === undefined || end === undefined) return <NoValue />;
  return <span className="nowrap">{format.duration(Date.parse(end) - Date.parse(start))}</span>;
}

export function NoValue(): ReactNode {
  return (
    <Text span inherit c="dimmed">
      —
    </Text>
  );
}

export function ShortDigest({ digest }: { readonly digest: string }): ReactNode {
  const start = digest.indexOf(":") + 1;
  return (
    <Text span inherit ff="monospace" title={digest}>
      {digest.slice(start, start + 12)}
    </Text>
  );
}

/** From the most severe to the least. */
export const severityColors = {
  Critical: "red",
  High: "orange",
  Medium: "yellow",
  Low: "blue",
  Unknown: "gray",
  None: "green",
} as const;
export type Severity = keyof typeof severityColors;

export function severityOf(name: string): Severity {
  return Object.hasOwn(severityColors, name) ? (name as Severity) : "Unknown";
}

const severityIcons = {
  Critical: OctagonX,
  High: TriangleAlert,
  Medium: Diamond,
  Low: ArrowDown,
  Negligible: Minus,
  Unknown: CircleQuestionMark,
  None: Check,
};

/** Each severity has its own shape, for readers who cannot tell the colours apart. */
export function SeverityIcon({
  severity,
}: {
  readonly severity: Severity | "Negligible";
}): ReactNode {
  const Icon = severityIcons[severity];
  return <Icon size={13} strokeWidth={2.5} aria-hidden />;
}

export function SeverityBadge({ severity }: { readonly severity: string }): ReactNode {
  const t = useCommonText();
  const known = severityOf(severity);
  return (
    <Badge color={severityColors[known]} leftSection={<SeverityIcon severity={known} />}>
      {t(known)}
    </Badge>
  );
}

const statusColors = {
  pending: "gray",
  running: "blue",
  succeeded: "green",
  failed: "red",
  stopped: "gray",
} as const;

/** Harbor's jobs and its replication use different words for the same states. */
const statuses: Readonly<Record<string, keyof typeof statusColors>> = {
  Pending: "pending",
  Scheduled: "pending",
  Running: "running",
  InProgress: "running",
  Success: "succeeded",
  Succeed: "succeeded",
  Error: "failed",
  Failed: "failed",
  Stopped: "stopped",
};

export function isUnfinished(status: string | undefined): boolean {
  const state = statuses[status ?? ""];
  return state === "pending" || state === "running";
}

export function StatusBadge({ status }: { readonly status: string }): ReactNode {
  const t = useCommonText();
  const state = statuses[status];
  if (state === undefined) return <Badge color="gray">{status}</Badge>;
  const spinner = state === "running" ? <Loader size={10} color="blue" /> : null;
  return (
    <Badge color={statusColors[state]} leftSection={spinner}>
      {t(state)}
    </Badge>
  );
}
