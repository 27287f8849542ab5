// The schedule and history of a system job. Garbage collection and the audit log purge share one API.

import { Badge, Button, Group, Stack, Text } from "@mantine/core";
import type { ApiJobExecution } from "@sampan/registry/schema";
import type { UseQueryResult } from "@tanstack/react-query";
import { History } from "lucide-react";
import { type ReactNode, useState } from "react";
import { send } from "../../api/client.ts";
import { useEdit } from "../../api/edits.ts";
import { merge } from "../../api/merge.ts";
import { type Page, useJson, useJsonOrNull, usePage } from "../../api/queries.ts";
import { ifUnchanged } from "../../api/records.ts";
import { type Column, DataTable } from "../../components/data-table.tsx";
import { FormDialog } from "../../components/dialogs.tsx";
import { useListState } from "../../components/list-state.ts";
import { Section } from "../../components/page.tsx";
import {
  isValidSchedule,
  type Schedule,
  ScheduleInput,
  ScheduleText,
  scheduleOf,
} from "../../components/schedule-input.tsx";
import { EmptyState, Loaded } from "../../components/states.tsx";
import { Duration, isUnfinished, StatusBadge, Time, useFormats } from "../../components/values.tsx";
import { useCommonText } from "../../i18n/shared-messages.ts";
import { JobActions, LogDialog, StopDialog } from "./job-parts.tsx";
import { useText } from "./messages.ts";

type JobTarget = "/system/gc" | "/system/purgeaudit";

/** The members of `job_parameters`: what was requested and, once the job has ended, its results. */
export type JobParameters = {
  readonly dry_run?: boolean;
  readonly delete_untagged?: boolean;
  readonly freed_space?: number;
  readonly purged_blobs?: number;
  readonly purged_manifests?: number;
  readonly untagged_manifests?: number;
  readonly trashed_manifests?: number;
  readonly waiting_space?: number;
  readonly audit_retention_hour?: number;
  readonly include_event_types?: string;
  readonly purged_events?: number;
};

export function parametersOf(job: ApiJobExecution | null): JobParameters {
  return JSON.parse(job?.job_parameters || "{}");
}

export function startJob(target: JobTarget, parameters: JobParameters): Promise<unknown> {
  return send(`POST ${target}/schedule`, {
    body: { schedule: { type: "Manual" }, parameters },
  });
}

export interface ScheduleSectionProps {
  readonly target: JobTarget;
  /** Says what each scheduled run does. */
  readonly describe: (parameters: JobParameters) => string;
  readonly dialog: (current: ApiJobExecution | null, onClose: () => void) => ReactNode;
}

export function ScheduleSection({ target, describe, dialog }: ScheduleSectionProps): ReactNode {
  const t = useText();
  const format = useFormats();
  const [isEditing, setEditing] = useState(false);
  const stored = useJsonOrNull(`GET ${target}/schedule`);
  const current = stored.data ?? null;
  const next = current?.schedule.next_scheduled_time;
  const isPaused = useJson("GET /schedules/:queue/paused", { params: { queue: "all" } }).data
    ?.paused;
  return (
    <Section
      title={t("schedule")}
      actions={
        <Button
          variant="default"
          size="xs"
          disabled={stored.data === undefined}
          onClick={() => setEditing(true)}
        >
          {t("editSchedule")}
        </Button>
      }
    >
      <Loaded query={stored}>
        {() => (
          <Stack gap={2}>
            <Group gap="xs">
              <Text size="sm" fw={500}>
                <ScheduleText cron={current?.schedule.cron} />
              </Text>
              {current && isPaused && <Badge color="yellow">{t("paused")}</Badge>}
            </Group>
            {current && (
              <Text size="sm" c="dimmed">
                {describe(parametersOf(current))}
              </Text>
            )}
            {next && !isPaused && (
              <Text size="sm" c="dimmed">
                {t("nextRun", { time: format.dateTime(new Date(next)) })}
              </Text>
            )}
          </Stack>
        )}
      </Loaded>
      {isEditing && dialog(current, () => setEditing(false))}
    </Section>
  );
}

export interface ScheduleDialogProps {
  readonly target: JobTarget;
  readonly current: ApiJobExecution | null;
  readonly parameters: JobParameters;
  readonly isValid?: boolean;
  readonly onClose: () => void;
  /** The inputs for `parameters`. */
  readonly children: ReactNode;
}

export function ScheduleDialog(props: ScheduleDialogProps): ReactNode {
  const { target, current, parameters, isValid = true, onClose, children } = props;
  const t = useText();
  const common = useCommonText();
  const [schedule, setSchedule] = useState<Schedule>(scheduleOf(current?.schedule.cron));
  const isNone = schedule.type === "None";
  const { shown, before, after } = useEdit(current, { schedule, parameters });
  const bodyOf = (job: ApiJobExecution | null) => ({
    schedule: scheduleOf(job?.schedule.cron),
    parameters: parametersOf(job),
  });
  const seen = { shown: bodyOf(shown), part: bodyOf, isEdit: true };
  const submit = () =>
    ifUnchanged(`GET ${target}/schedule`, seen, (headers, stored, job) => {
      // A new schedule has no stored values to keep.
      const body =
        shown && job ? merge({ before, after, shown: seen.shown, current: stored }) : after;
      return send(`PUT ${target}/schedule`, { body, headers });
    });
  return (
    <FormDialog
      title={t("editSchedule")}
      submitLabel={common("save")}
      success={common("saved")}
      validate={() => isNone || (isValidSchedule(schedule) && isValid)}
      submit={submit}
      onClose={onClose}
    >
      <ScheduleInput value={schedule} onChange={setSchedule} />
      {!isNone && children}
    </FormDialog>
  );
}

export function useJobHistory(target: JobTarget): UseQueryResult<Page<ApiJobExecution>> {
  // Polls all the time, because a schedule can start a run.
  return usePage(`GET ${target}`, { query: useListState().query, pollWhile: () => true });
}

export interface JobHistoryProps {
  readonly target: JobTarget;
  readonly history: UseQueryResult<Page<ApiJobExecution>>;
  /** The columns for a run's parameters and results. */
  readonly columns: readonly Column<ApiJobExecution>[];
}

export function JobHistory({ target, history, columns }: JobHistoryProps): ReactNode {
  const t = useText();
  const common = useCommonText();
  const list = useListState();
  const [stopping, setStopping] = useState<number | null>(null);
  const isLive = (id: number): boolean =>
    isUnfinished(history.data?.rows.find((job) => job.id === id)?.job_status);
  return (
    <Section title={t("history")} bare>
      <DataTable
        label={t("history")}
        query={history}
        list={list}
        rowKey={(job) => job.id}
        empty={<EmptyState icon={History} title={t("noRuns")} hint={t("noRunsHint")} />}
        columns={[
          { title: common("started"), cell: (job) => <Time value={job.creation_time} /> },
          {
            title: common("status"),
            cell: (job) => (
              <Group gap={6}>
                <StatusBadge status={job.job_status} />
                {parametersOf(job).dry_run && <Badge color="gray">{t("dryRun")}</Badge>}
              </Group>
            ),
          },
          {
            title: t("trigger"),
            visibleFrom: "md",
            cell: (job) => t(job.job_kind === "SCHEDULE" ? "scheduled" : "manual"),
          },
          ...columns,
          {
            title: common("duration"),
            visibleFrom: "sm",
            align: "right",
            cell: (job) => (
              <Duration
                start={job.creation_time}
                end={isUnfinished(job.job_status) ? undefined : job.update_time}
              />
            ),
          },
          {
            title: common("actions"),
            align: "right",
            cell: ({ id, job_status }) => (
              <JobActions
                id={id}
                canStop={isUnfinished(job_status)}
                onStop={() => setStopping(id)}
              />
            ),
          },
        ]}
      />
      <LogDialog path={`${target}/:id`} isLive={isLive} />
      {stopping !== null && (
        <StopDialog path={`${target}/:id`} id={stopping} onClose={() => setStopping(null)} />
      )}
    </Section>
  );
}
