// The running jobs, and the recent jobs of every type, with their logs. Replication has its own list.

import { Anchor, NativeSelect, Stack, Text } from "@mantine/core";
import type { ApiJob } from "@sampan/registry/schema";
import { ListChecks } from "lucide-react";
import { type ReactNode, useState } from "react";
import { Link } from "react-router";
import { usePage } from "../../api/queries.ts";
import { DataTable, LocalTable } from "../../components/data-table.tsx";
import { useListState } from "../../components/list-state.ts";
import { Section } from "../../components/page.tsx";
import { EmptyState, ErrorAlert } from "../../components/states.tsx";
import { Toolbar } from "../../components/toolbar.tsx";
import { Duration, isUnfinished, StatusBadge, Time } from "../../components/values.tsx";
import { useCommonText } from "../../i18n/shared-messages.ts";
import { artifactLink } from "../../links.ts";
import { Executions } from "../replication/executions.tsx";
import { JobsHeader } from "./headers.tsx";
import { JobActions, jobTypeName, jobTypes, LogDialog, StopDialog } from "./job-parts.tsx";
import { text, useText } from "./messages.ts";

const path = "/jobservice/jobs/:job";
const statuses = [
  ["Pending", "pending"],
  ["Running", "running"],
  ["Success", "succeeded"],
  ["Error", "failed"],
  ["Stopped", "stopped"],
] as const;

export function JobsPage(): ReactNode {
  const t = useText();
  const common = useCommonText();
  const list = useListState();
  const [stopping, setStopping] = useState<number | null>(null);
  const filters = { job_type: list.get("type"), status: list.get("status") };
  const jobs = usePage("GET /jobservice/jobs", {
    query: { ...list.query, ...filters },
    pollWhile: () => true,
  });
  // A long job may have left the list of recent ones, so the running jobs come from the workers.
  const workers = usePage("GET /jobservice/pools/:pool/workers", {
    params: { pool: "all" },
    pollWhile: () => true,
  });
  const running = workers.data?.rows.filter((worker) => worker.job_id !== undefined) ?? [];
  const isLive = (id: number): boolean =>
    running.some((worker) => worker.job_id === String(id)) ||
    isUnfinished(jobs.data?.rows.find((job) => job.id === id)?.status);
  const actions = (id: number, canStop: boolean): ReactNode => (
    <JobActions id={id} canStop={canStop} onStop={() => setStopping(id)} />
  );
  const isFiltered = Boolean(filters.job_type || filters.status);
  return (
    <>
      <JobsHeader active="activity" />
      <Stack gap="lg">
        <Section title={t("runningNow")} bare>
          <ErrorAlert error={workers.error} />
          <LocalTable
            label={t("runningNow")}
            rows={running}
            rowKey={(worker) => worker.id}
            empty={
              <Text size="sm" c="dimmed" p="md">
                {workers.data ? t("noneRunning") : common("loading")}
              </Text>
            }
            columns={[
              { title: t("id"), width: 80, visibleFrom: "sm", cell: (worker) => worker.job_id },
              { title: t("job"), cell: (worker) => listedName(worker.job_name ?? "") },
              { title: t("workerPool"), visibleFrom: "md", cell: (worker) => worker.pool_id },
              { title: common("started"), cell: (worker) => <Time value={worker.start_at} /> },
              {
                title: common("actions"),
                align: "right",
                cell: (worker) => actions(Number(worker.job_id), true),
              },
            ]}
          />
        </Section>
        <Section title={t("recentJobs")} description={t("recentJobsHint")} bare>
          <Toolbar>
            <NativeSelect
              aria-label={t("jobType")}
              data={[
                { value: "", label: t("allTypes") },
                ...jobTypes.map((value) => ({ value, label: listedName(value) })),
              ]}
              value={filters.job_type}
              onChange={(event) => list.set({ type: event.currentTarget.value })}
            />
            <NativeSelect
              aria-label={common("status")}
              data={[
                { value: "", label: t("allStatuses") },
                ...statuses.map(([value, label]) => ({ value, label: common(label) })),
              ]}
              value={filters.status}
              onChange={(event) => list.set({ status: event.currentTarget.value })}
            />
          </Toolbar>
          <DataTable
            label={t("recentJobs")}
            query={jobs}
            list={list}
            rowKey={(job) => job.id}
            empty={
              <EmptyState
                icon={ListChecks}
                title={isFiltered ? common("noMatches") : t("noJobs")}
                hint={isFiltered ? common("noMatchesHint") : t("noJobsHint")}
              />
            }
            columns={[
              { title: t("id"), width: 80, visibleFrom: "sm", cell: (job) => job.id },
              { title: t("job"), cell: (job) => <JobName job={job} /> },
              { title: common("status"), cell: (job) => <StatusBadge status={job.status} /> },
              {
                title: common("created"),
                visibleFrom: "sm",
                cell: (job) => <Time value={job.creation_time} />,
              },
              {
                title: common("duration"),
                align: "right",
                visibleFrom: "md",
                cell: (job) => <Duration start={job.start_time} end={job.end_time} />,
              },
              {
                title: common("actions"),
                align: "right",
                cell: (job) => actions(job.id, isUnfinished(job.status)),
              },
            ]}
          />
        </Section>
        <Executions />
      </Stack>
      <LogDialog path={path} isLive={isLive} />
      {stopping !== null && (
        <StopDialog id={stopping} path={path} onClose={() => setStopping(null)} />
      )}
    </>
  );
}

/** The job of a replication only starts a scheduled execution. */
function listedName(type: string): string {
  return type === "REPLICATION" ? text("replicationStart") : jobTypeName(type);
}

function JobName({ job }: { job: ApiJob }): ReactNode {
  const { job_type, repository, digest, status_message } = job;
  return (
    <div className="wrap-anywhere">
      {listedName(job_type)}
      {repository && digest && (
        <Text size="xs">
          <Anchor component={Link} to={artifactLink(repository, digest)}>
            {repository}
          </Anchor>
        </Text>
      )}
      {status_message && (
        <Text size="xs" c="red" lineClamp={2}>
          {status_message}
        </Text>
      )}
    </div>
  );
}
