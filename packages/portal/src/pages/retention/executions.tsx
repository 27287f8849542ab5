// Starts, lists and stops the executions of a retention policy.

import { Anchor, Badge, Button, Group, Stack } from "@mantine/core";
import type { ApiRetentionExecution, ApiRetentionPolicy } from "@sampan/registry/schema";
import { History } from "lucide-react";
import { type ReactNode, useState } from "react";
import { request, send } from "../../api/client.ts";
import { useShown } from "../../api/edits.ts";
import { useAction, usePage } from "../../api/queries.ts";
import { type Condition, ifUnchanged } from "../../api/records.ts";
import { useProject } from "../../api/session.ts";
import { type Column, DataTable } from "../../components/data-table.tsx";
import { ConfirmDialog } from "../../components/dialogs.tsx";
import { useListState } from "../../components/list-state.ts";
import { Section } from "../../components/page.tsx";
import { EmptyState } from "../../components/states.tsx";
import { isUnfinished, StatusBadge, Time, useFormats } from "../../components/values.tsx";
import { useCommonText } from "../../i18n/shared-messages.ts";
import { PeriodNote } from "../undo/period.tsx";
import { ExecutionDialog } from "./execution-dialog.tsx";
import { useText } from "./messages.ts";
import { policyContent } from "./policy-changes.ts";
import { RuleSummary } from "./rule-summary.tsx";

export function Executions({ policy }: { readonly policy: ApiRetentionPolicy }): ReactNode {
  const t = useText();
  const common = useCommonText();
  const format = useFormats();
  const params = { policy: policy.id ?? 0 };
  const list = useListState();
  const executions = usePage("GET /retentions/:policy/executions", {
    params,
    query: list.query,
    pollWhile: ({ rows }) => rows.some(({ status }) => isUnfinished(status)),
  });
  const [openId, setOpenId] = useState<number | null>(null);
  const [isConfirming, setConfirming] = useState(false);
  const shown = policyContent(useShown(policy, isConfirming));
  const canRun = useProject().can("tag-retention:update");
  const start = async (isDryRun: boolean, condition?: Condition): Promise<void> => {
    const { headers } = await request("POST /retentions/:policy/executions", {
      params,
      body: { dry_run: isDryRun },
      headers: condition,
    });
    list.set({});
    setOpenId(Number(headers.get("Location")?.split("/").at(-1)));
  };
  const dryRun = useAction(() => start(true));
  const stop = useAction(
    (id: number) =>
      send("PATCH /retentions/:policy/executions/:execution", {
        params: { ...params, execution: id },
        body: { action: "stop" },
      }),
    { success: t("stopping") },
  );
  const columns: Column<ApiRetentionExecution>[] = [
    {
      title: t("execution"),
      cell: (row) => (
        <Group gap="xs">
          <Anchor component="button" fw={600} onClick={() => setOpenId(row.id)}>
            #{row.id}
          </Anchor>
          {row.dry_run && <Badge color="gray">{t("dryRun")}</Badge>}
        </Group>
      ),
    },
    {
      title: common("status"),
      cell: (row) => (
        <Group gap="xs">
          <StatusBadge status={row.status} />
          {canRun && isUnfinished(row.status) && (
            <Button variant="default" size="compact-xs" onClick={() => stop.mutate(row.id)}>
              {common("stop")}
            </Button>
          )}
        </Group>
      ),
    },
    {
      title: t("result"),
      cell: (row) =>
        t(row.dry_run ? "wouldDelete" : "deleted", {
          artifacts: t("artifactCount", { count: row.deleted_artifacts ?? 0 }),
          tags: t("tagCount", { count: row.deleted_tags ?? 0 }),
          size: format.bytes(row.freed_bytes ?? 0),
        }) +
        (row.trash_bytes ? ` (${t("waitsInBin", { size: format.bytes(row.trash_bytes) })})` : ""),
    },
    {
      title: t("trigger"),
      visibleFrom: "md",
      cell: ({ trigger }) => t(trigger === "SCHEDULE" ? "scheduled" : "manual"),
    },
    { title: common("started"), visibleFrom: "sm", cell: (row) => <Time value={row.start_time} /> },
  ];
  const rules = (policy.rules ?? []).filter((rule) => !rule.disabled);
  const rows = executions.data?.rows ?? [];
  const cannotStart = rules.length === 0 || rows.some(({ status }) => isUnfinished(status));
  const opened = rows.find(({ id }) => id === openId);
  const actions = canRun && (
    <>
      <Button disabled={cannotStart} loading={dryRun.isPending} onClick={() => dryRun.mutate()}>
        {t("dryRun")}
      </Button>
      <Button variant="default" disabled={cannotStart} onClick={() => setConfirming(true)}>
        {t("run")}
      </Button>
    </>
  );
  return (
    <Section bare title={t("executions")} description={t("executionsHint")} actions={actions}>
      <DataTable
        label={t("executions")}
        query={executions}
        list={list}
        columns={columns}
        rowKey={({ id }) => id}
        empty={<EmptyState icon={History} title={t("noExecutions")} hint={t("noExecutionsHint")} />}
      />
      {isConfirming && (
        <ConfirmDialog
          title={t("run")}
          size="lg"
          submitLabel={t("runAndDelete")}
          submit={() =>
            ifUnchanged(
              "GET /retentions/:policy",
              { params, shown, part: policyContent },
              (headers) => start(false, headers),
            )
          }
          onClose={() => setConfirming(false)}
        >
          <Stack gap="sm">
            {t(policy.unit === "tag" ? "runWarningTags" : "runWarningArtifacts")}
            {rules.map((rule) => (
              <RuleSummary key={JSON.stringify(rule)} rule={rule} />
            ))}
            <PeriodNote />
          </Stack>
        </ConfirmDialog>
      )}
      {opened && (
        <ExecutionDialog
          policy={params.policy}
          execution={opened}
          onClose={() => {
            setOpenId(null);
            list.set({ page: list.get("page"), tasks_page: null, log_page: null });
          }}
        />
      )}
    </Section>
  );
}
