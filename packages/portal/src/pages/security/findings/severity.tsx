// Displays the severity of a finding and counts by severity, and filters a list by severity.

import { Badge, Group, NativeSelect, VisuallyHidden } from "@mantine/core";
import type { ReactNode } from "react";
import type { ListState } from "../../../components/list-state.ts";
import { SeverityIcon, severityColors, useFormats } from "../../../components/values.tsx";
import { useCommonText } from "../../../i18n/shared-messages.ts";
import { useArtifactText } from "../artifact-messages.ts";
import {
  type FindingSeverity,
  findingSeverities,
  findingSeverityOf,
  nonZeroCounts,
  type SeverityCounts,
} from "./findings.ts";

export function colorOf(severity: FindingSeverity): string {
  return severity === "Negligible" ? "gray" : severityColors[severity];
}

export function useSeverityName(): (severity: FindingSeverity) => string {
  const t = useArtifactText();
  const common = useCommonText();
  return (severity) => (severity === "Negligible" ? t(severity) : common(severity));
}

export function FindingSeverityBadge({ severity }: { readonly severity: string }): ReactNode {
  const nameOf = useSeverityName();
  const known = findingSeverityOf(severity);
  return (
    <Badge color={colorOf(known)} leftSection={<SeverityIcon severity={known} />}>
      {nameOf(known)}
    </Badge>
  );
}

export interface SeverityBadgesProps {
  readonly counts: SeverityCounts;
  /** Names only the highest severity, to fit in a table row. The others get their initial and a tooltip. */
  readonly isCompact?: boolean;
}

export function SeverityBadges({ counts, isCompact = false }: SeverityBadgesProps): ReactNode {
  const t = useArtifactText();
  const nameOf = useSeverityName();
  const format = useFormats();
  return (
    <Group gap={4}>
      {nonZeroCounts(counts).map(([severity, count], index) => {
        const number = format.number(count);
        const name = nameOf(severity);
        const isShort = isCompact && index > 0;
        return (
          <Badge
            key={severity}
            color={colorOf(severity)}
            leftSection={isShort ? null : <SeverityIcon severity={severity} />}
            px={7}
            pos="relative"
            title={t("severityCount", { severity: name, number })}
          >
            {number} {isShort ? <span aria-hidden>{name.charAt(0)}</span> : name}
            {isShort && <VisuallyHidden>{name}</VisuallyHidden>}
          </Badge>
        );
      })}
    </Group>
  );
}

/** Sets the list's `severity` parameter. */
export function SeverityFilter({ list }: { readonly list: ListState }): ReactNode {
  const t = useArtifactText();
  const nameOf = useSeverityName();
  return (
    <NativeSelect
      aria-label={t("severity")}
      value={list.get("severity")}
      onChange={(event) => list.set({ severity: event.currentTarget.value })}
      data={[
        { value: "", label: t("allSeverities") },
        ...findingSeverities.map((value) => ({ value, label: nameOf(value) })),
      ]}
    />
  );
}
