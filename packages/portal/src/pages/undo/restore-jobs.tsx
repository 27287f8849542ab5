// The list of restore jobs, and the progress of one.

import { Alert, Anchor, Button, Group, Progress, Stack, Text } from "@mantine/core";
import type { ApiRestoreCounts, ApiRestoreJob, ApiRestoreRequest } from "@sampan/registry/schema";
import { type ReactNode, useEffect, useState } from "react";
import { send } from "../../api/client.ts";
import { queryClient, useAction, useJson, usePage } from "../../api/queries.ts";
import { LogView } from "../../components/code.tsx";
import { type Column, DataTable } from "../../components/data-table.tsx";
import { Dialog } from "../../components/dialogs.tsx";
import { useListState } from "../../components/list-state.ts";
import { Section } from "../../components/page.tsx";
import { Loaded } from "../../components/states.tsx";
import { isUnfinished, StatusBadge, Time, useFormats } from "../../components/values.tsx";
import { useCommonText } from "../../i18n/shared-messages.ts";
import { useText } from "./messages.ts";
import { RestoreSteps } from "./restore-steps.tsx";

export function useSelectionText(): (selection: ApiRestoreRequest) => string {
  const t = useText();
  const { dateTime } = useFormats();
  return ({ project, repository, at, retention_execution, replication_execution }) => {
    if (retention_execution) return t("undoRetention", { id: retention_execution });
    if (replication_execution) return t("undoReplication", { id: replication_execution });
    const name = repository ?? project ?? "";
    return at
      ? t("restoreAt", { name, time: dateTime(new Date(at)) })
      : t("restoreNamed", { name });
  };
}

/** Reloads the page's data when a job ends, because the job has changed it. */
function useReloadAfter(isRunning: boolean): void {
  useEffect(
    () => (isRunning ? () => void queryClient.invalidateQueries() : undefined),
    [isRunning],
  );
}

/** Without `project`, it lists the jobs of all projects. */
export function RestoreJobs({ project }: { project?: string }): ReactNode {
  const t = useText();
  const common = useCommonText();
  const { number } = useFormats();
  const selectionText = useSelectionText();
  const list = useListState({ prefix: "restores_" });
  const isRunning = ({ status }: ApiRestoreJob): boolean => isUnfinished(status);
  const jobs = usePage("GET /restores", {
    query: { ...list.query, project },
    pollWhile: ({ rows }) => rows.some(isRunning),
  });
  useReloadAfter(jobs.data?.rows.some(isRunning) ?? false);
  const openId = Number.parseInt(list.get("id"), 10);
  const open = (id: number | null): void => list.set({ id, page: list.get("page") });
  if (!jobs.data?.total && !jobs.error) return null;
  const columns: Column<ApiRestoreJob>[] = [
    {
      title: t("job"),
      cell: (job) => (
        <Anchor component="button" ta="left" className="wrap-anywhere" onClick={() => open(job.id)}>
          #{job.id} {selectionText(job.request)}
        </Anchor>
      ),
    },
    { title: common("status"), cell: ({ status }) => <StatusBadge status={status} /> },
    {
      title: t("done-artifacts"),
      align: "right",
      visibleFrom: "md",
      cell: ({ counts }) => number(counts.artifacts),
    },
    { title: t("user"), visibleFrom: "md", cell: ({ operator }) => operator },
    { title: common("started"), visibleFrom: "sm", cell: (job) => <Time value={job.start_time} /> },
  ];
  return (
    <Section bare title={t("jobs")}>
      <DataTable
        label={t("jobs")}
        query={jobs}
        list={list}
        columns={columns}
        rowKey={({ id }) => id}
        empty={null}
      />
      {openId > 0 && <RestoreJobDialog id={openId} onClose={() => open(null)} />}
    </Section>
  );
}

export interface RestoreJobDialogProps {
  readonly id: number;
  /** The plan's counts, against which the progress is measured. */
  readonly planned?: ApiRestoreCounts;
  /** The warnings of the request that started the job. */
  readonly warnings?: readonly string[];
  readonly onClose: () => void;
}

export function RestoreJobDialog({
  id,
  planned,
  warnings = [],
  onClose,
}: RestoreJobDialogProps): ReactNode {
  const t = useText();
  const common = useCommonText();
  const selectionText = useSelectionText();
  const params = { restore: id };
  const query = useJson("GET /restores/:restore", {
    params,
    pollWhile: ({ status }) => isUnfinished(status),
  });
  const isRunning = isUnfinished(query.data?.status);
  // A short job has ended by the first read.
  useReloadAfter(isRunning || query.data === undefined);
  const stop = useAction(() => send("POST /restores/:restore/stop", { params }));
  const [showsLog, setShowsLog] = useState(false);
  const sum = (counts: ApiRestoreCounts): number => Object.values(counts).reduce((a, b) => a + b);
  return (
    <Dialog title={t("jobNumber", { id })} size="xl" onClose={onClose}>
      <Loaded query={query}>
        {(job) => (
          <Stack>
            <Group gap="xs" role="status">
              <StatusBadge status={job.status} />
              <Text size="sm" className="wrap-anywhere">
                {selectionText(job.request)}
              </Text>
            </Group>
            {isRunning && planned && (
              <Progress
                aria-label={t("progress")}
                value={Math.min(100, (100 * sum(job.counts)) / (sum(planned) || 1))}
              />
            )}
            {job.status === "Error" && (
              <Alert color="red" className="wrap-anywhere">
                {job.message}
              </Alert>
            )}
            {job.status !== "Success" && (
              <Text size="sm" c="dimmed">
                {t(isRunning ? "runningHint" : "resumeHint")}
              </Text>
            )}
            <RestoreSteps
              stage="done"
              counts={job.counts}
              warnings={[...warnings, ...job.warnings]}
              steps={job.problems}
            />
            {showsLog && (
              <LogView endpoint="GET /restores/:restore/log" params={params} isLive={isRunning} />
            )}
            <Group justify="flex-end" gap="xs">
              {isRunning && (
                <Button variant="default" loading={stop.isPending} onClick={() => stop.mutate()}>
                  {common("stop")}
                </Button>
              )}
              <Button
                variant="default"
                aria-expanded={showsLog}
                onClick={() => setShowsLog(!showsLog)}
              >
                {common("log")}
              </Button>
              {!isRunning && <Button onClick={onClose}>{t("done")}</Button>}
            </Group>
          </Stack>
        )}
      </Loaded>
    </Dialog>
  );
}
