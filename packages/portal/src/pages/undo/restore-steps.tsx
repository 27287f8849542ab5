// The figures, warnings and steps that a restore's plan and its job both have.

import { Alert, Badge, ScrollArea, SimpleGrid, Text } from "@mantine/core";
import type { ApiRestoreCounts, ApiRestoreStep } from "@sampan/registry/schema";
import type { ReactNode } from "react";
import { type Column, LocalTable } from "../../components/data-table.tsx";
import { Stat } from "../../components/page.tsx";
import { useFormats } from "../../components/values.tsx";
import { PastArtifact } from "./change-parts.tsx";
import { useText } from "./messages.ts";
import { conflictText } from "./outcomes.tsx";

const actionColors = { restore: "green", tag: "blue", untag: "orange", delete: "red" } as const;
const rareCounts = ["deleted_artifacts", "deleted_tags", "conflicts", "failed"] as const;

export interface RestoreStepsProps {
  readonly stage: "plan" | "done";
  readonly counts: ApiRestoreCounts;
  readonly warnings: readonly string[];
  readonly steps: readonly ApiRestoreStep[];
}

export function RestoreSteps({ stage, counts, warnings, steps }: RestoreStepsProps): ReactNode {
  const t = useText();
  const { number } = useFormats();
  const shown = ["artifacts", "tags", ...rareCounts.filter((name) => counts[name] > 0)] as const;
  const columns: Column<ApiRestoreStep>[] = [
    {
      title: t("step"),
      width: 110,
      cell: ({ action, tags }) =>
        action === "tag" && tags.length === 0 ? (
          <Badge color="gray">{t("step-skip")}</Badge>
        ) : (
          <Badge color={actionColors[action]}>{t(`step-${action}`)}</Badge>
        ),
    },
    {
      title: t("artifact"),
      cell: (step) => (
        <>
          <PastArtifact {...step} />
          <Text size="xs" c={step.problem ? "red" : "orange"} className="wrap-anywhere">
            {step.problem ?? step.conflicts.map(conflictText).join(" ")}
          </Text>
        </>
      ),
    },
  ];
  return (
    <>
      <SimpleGrid cols={{ base: 2, sm: shown.length > 4 ? 3 : shown.length }}>
        {shown.map((name) => (
          <Stat key={name} label={t(`${stage}-${name}`)} value={number(counts[name])} />
        ))}
      </SimpleGrid>
      {[...new Set(warnings)].map((warning) => (
        <Alert key={warning} color="yellow" className="wrap-anywhere">
          {warning}
        </Alert>
      ))}
      {steps.length > 0 && (
        <ScrollArea.Autosize mah={300} type="auto">
          <LocalTable
            label={t("steps")}
            rows={steps}
            columns={columns}
            rowKey={(step) => steps.indexOf(step)}
            empty={null}
          />
        </ScrollArea.Autosize>
      )}
    </>
  );
}
