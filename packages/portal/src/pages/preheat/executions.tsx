// The executions of a preheat policy. Each opens a dialog with its images and their logs.

import { Anchor, Button, Group, Stack, Text } from "@mantine/core";
import type { ParamsOf } from "@sampan/registry/api";
import type { ApiPreheatExecution, ApiPreheatTask } from "@sampan/registry/schema";
import { History } from "lucide-react";
import { type ReactNode, useState } from "react";
import { Link, useParams } from "react-router";
import { send } from "../../api/client.ts";
import { useAction, usePage } from "../../api/queries.ts";
import { useProject } from "../../api/session.ts";
import { LogView } from "../../components/code.tsx";
import { type Column, DataTable } from "../../components/data-table.tsx";
import { Dialog } from "../../components/dialogs.tsx";
import { useListState } from "../../components/list-state.ts";
import { Section } from "../../components/page.tsx";
import { EmptyState } from "../../components/states.tsx";
import { Duration, isUnfinished, StatusBadge, Time } from "../../components/values.tsx";
import { useCommonText } from "../../i18n/shared-messages.ts";
import { projectLink } from "../../links.ts";
import { useText } from "./messages.ts";

const policyRoute = "/projects/:project/preheat/policies/:policy";

export function PreheatExecutionsPage(): ReactNode {
  const t = useText();
  const common = useCommonText();
  const {
    project: { name: project },
    can,
  } = useProject();
  const name = useParams()["policy"] ?? "";
  const params = { project, policy: name };
  const list = useListState({ defaultSort: "-id" });
  // A push or a schedule can start an execution at any time.
  const options = { params, query: list.query, isLive: true };
  const executions = usePage(`GET ${policyRoute}/executions`, options);
  const [openId, setOpenId] = useState<number | null>(null);
  const run = useAction(() => send(`POST ${policyRoute}`, { params }), { success: t("started") });
  const stop = useAction(
    (id: number) =>
      send(`PATCH ${policyRoute}/executions/:execution`, {
        params: { ...params, execution: id },
        body: { status: "Stopped" },
      }),
    { success: t("stopping") },
  );
  const columns: Column<ApiPreheatExecution>[] = [
    {
      title: t("execution"),
      sort: "id",
      cell: ({ id }) => (
        <Anchor component="button" fw={600} onClick={() => setOpenId(id)}>
          #{id}
        </Anchor>
      ),
    },
    {
      title: common("status"),
      cell: ({ id, status }) => (
        <Group gap="xs">
          <StatusBadge status={status} />
          {can("preheat-policy:update") && isUnfinished(status) && (
            <Button variant="default" size="compact-xs" onClick={() => stop.mutate(id)}>
              {common("stop")}
            </Button>
          )}
        </Group>
      ),
    },
    {
      title: t("result"),
      cell: ({ metrics, status_message: note }) => (
        <Noted note={note}>
          {t("preheated", { done: metrics.success_task_count, total: metrics.task_count })}
        </Noted>
      ),
    },
    { title: t("trigger"), visibleFrom: "md", cell: (row) => t(row.trigger) },
    { title: common("started"), visibleFrom: "sm", cell: (row) => <Time value={row.start_time} /> },
    { title: common("duration"), visibleFrom: "md", cell: durationOf },
  ];
  const actions = (
    <>
      <Button variant="default" component={Link} to={`${projectLink(project)}/preheat`}>
        {t("allPolicies")}
      </Button>
      {can("preheat-policy:read") && (
        <Button loading={run.isPending} onClick={() => run.mutate()}>
          {t("run")}
        </Button>
      )}
    </>
  );
  const title = t("executionsOf", { name });
  return (
    <Section bare title={title} description={t("executionsHint")} actions={actions}>
      <DataTable
        label={t("executions")}
        columns={columns}
        list={list}
        query={executions}
        rowKey={(row) => row.id}
        empty={<EmptyState icon={History} title={t("noExecutions")} />}
      />
      {openId !== null && (
        <Dialog
          title={t("executionNumber", { id: openId })}
          size="xl"
          onClose={() => setOpenId(null)}
        >
          <Tasks params={{ ...params, execution: openId }} />
        </Dialog>
      )}
    </Section>
  );
}

function durationOf(run: ApiPreheatExecution | ApiPreheatTask): ReactNode {
  return <Duration start={run.start_time} end={run.end_time} />;
}

function Noted({ note, children }: { note: string; children: ReactNode }): ReactNode {
  return (
    <div className="wrap-anywhere">
      {children}
      <Text size="xs" c="dimmed" maw={480}>
        {note}
      </Text>
    </div>
  );
}

const tasksEndpoint = `GET ${policyRoute}/executions/:execution/tasks` as const;

function Tasks({ params }: { readonly params: ParamsOf<typeof tasksEndpoint> }): ReactNode {
  const t = useText();
  const common = useCommonText();
  const list = useListState({ prefix: "tasks_" });
  const tasks = usePage(tasksEndpoint, {
    params,
    query: list.query,
    pollWhile: ({ rows }) => rows.some(({ status }) => isUnfinished(status)),
  });
  const [logId, setLogId] = useState<number | null>(null);
  const logged = tasks.data?.rows.find(({ id }) => id === logId);
  const columns: Column<ApiPreheatTask>[] = [
    {
      title: t("images"),
      cell: (task) => <Noted note={task.status_message}>{task.extra_attrs.artifact}</Noted>,
    },
    { title: common("status"), cell: ({ status }) => <StatusBadge status={status} /> },
    { title: common("duration"), visibleFrom: "sm", cell: durationOf },
    {
      title: common("actions"),
      align: "right",
      cell: ({ id }) => (
        <Button variant="default" size="compact-xs" onClick={() => setLogId(id)}>
          {common("log")}
        </Button>
      ),
    },
  ];
  return (
    <Stack>
      {logged && (
        <LogView
          endpoint={`${tasksEndpoint}/:task/logs`}
          params={{ ...params, task: logged.id }}
          isLive={isUnfinished(logged.status)}
        />
      )}
      <DataTable
        label={t("images")}
        columns={columns}
        list={list}
        query={tasks}
        rowKey={(task) => task.id}
        empty={<EmptyState icon={History} title={t("noImages")} />}
      />
    </Stack>
  );
}
