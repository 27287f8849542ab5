// One execution of a policy, with its tasks and their logs.

import { Alert, Badge, Button, SimpleGrid, Stack, Text } from "@mantine/core";
import type { ApiReplicationExecution, ApiReplicationTask } from "@sampan/registry/schema";
import { ListChecks } from "lucide-react";
import { type ReactNode, useState } from "react";
import { useParams } from "react-router";
import { useJson, usePage } from "../../api/queries.ts";
import { LogView } from "../../components/code.tsx";
import { type Column, DataTable } from "../../components/data-table.tsx";
import { Dialog } from "../../components/dialogs.tsx";
import { useListState } from "../../components/list-state.ts";
import { PageHeader, Section, Stat } from "../../components/page.tsx";
import { EmptyState, Loaded } from "../../components/states.tsx";
import { Duration, isUnfinished, StatusBadge, Time, useFormats } from "../../components/values.tsx";
import { useCommonText } from "../../i18n/shared-messages.ts";
import { RestoreDialog, UndoExecutionButton } from "../undo/restore-plan.tsx";
import { ExecutionProgress, StatusFilter, StopButton } from "./execution-parts.tsx";
import { useText } from "./messages.ts";
import { policyLink, shortError } from "./policy-summary.tsx";

interface ExecutionProps {
  readonly execution: ApiReplicationExecution;
}

export function ExecutionPage(): ReactNode {
  const { execution: id = "" } = useParams();
  const execution = useJson("GET /replication/executions/:execution", {
    params: { execution: id },
    pollWhile: ({ status }) => isUnfinished(status),
  });
  return <Loaded query={execution}>{(found) => <Execution execution={found} />}</Loaded>;
}

function Execution({ execution }: ExecutionProps): ReactNode {
  const t = useText();
  const common = useCommonText();
  const { number } = useFormats();
  const { id, policy_id: policyId, status } = execution;
  const policy = useJson("GET /replication/policies/:policy", { params: { policy: policyId } });
  const [isUndoing, setUndoing] = useState(false);
  const canUndo = Boolean(policy.data?.src_registry.id) && !isUnfinished(status);
  return (
    <>
      <PageHeader
        title={t("executionNumber", { id })}
        parents={[
          { label: t("replication"), to: "/admin/replication" },
          { label: policy.data?.name ?? `#${policyId}`, to: policyLink(policyId) },
        ]}
        badges={<StatusBadge status={status} />}
        actions={
          canUndo ? (
            <UndoExecutionButton onClick={() => setUndoing(true)} />
          ) : (
            <StopButton execution={execution} />
          )
        }
        description={
          <>
            {t(execution.trigger)} · <Time value={execution.start_time} />
            {execution.end_time && (
              <>
                {" "}
                · {common("duration")}{" "}
                <Duration start={execution.start_time} end={execution.end_time} />
              </>
            )}
          </>
        }
      />
      <Stack gap="lg">
        {execution.status_text && (
          <Alert color={status === "Failed" ? "red" : "blue"} className="wrap-anywhere">
            {shortError(execution.status_text)}
          </Alert>
        )}
        <SimpleGrid cols={{ base: 2, md: 4 }}>
          <Stat label={common("succeeded")} value={number(execution.succeed)} />
          <Stat label={t("inProgress")} value={number(execution.in_progress)} />
          <Stat label={common("failed")} value={number(execution.failed)} />
          <Stat label={common("stopped")} value={number(execution.stopped)} />
        </SimpleGrid>
        <ExecutionProgress execution={execution} />
        <Tasks execution={execution} />
        {policy.data?.src_registry.id === 0 && (
          <Text size="sm" c="dimmed">
            {t("undoAtDestination")}
          </Text>
        )}
      </Stack>
      {isUndoing && (
        <RestoreDialog
          selection={{ replication_execution: id, remote: false }}
          onClose={() => setUndoing(false)}
        />
      )}
    </>
  );
}

/** Removes the count that Harbor's format appends, as in `team/app [2 item(s) in total]`. */
function repositoryOf(resource: string): string {
  return resource.replace(/ ?\[.*$/, "");
}

function Tasks({ execution }: ExecutionProps): ReactNode {
  const t = useText();
  const common = useCommonText();
  const list = useListState({ defaultSort: "id" });
  const status = list.get("status");
  const isLive = isUnfinished(execution.status);
  const params = { execution: execution.id };
  const tasks = usePage("GET /replication/executions/:execution/tasks", {
    params,
    query: { ...list.query, status },
    isLive,
  });
  const logId = list.get("log");
  const showLog = (id: number | null): void => list.set({ log: id, page: list.get("page") });
  const columns: Column<ApiReplicationTask>[] = [
    {
      title: t("source"),
      cell: ({ src_resource, operation, references = [], status_text }) => (
        <Stack gap={0} maw={460} className="wrap-anywhere">
          <Text inherit fw={600} component="div">
            {repositoryOf(src_resource)}{" "}
            {operation === "deletion" && <Badge color="orange">{t("deletionTask")}</Badge>}
          </Text>
          <Text size="xs" c="dimmed" lineClamp={1}>
            {references.map((name) => name.replace(/^(\w+:\w{12})\w+$/, "$1")).join(", ")}
          </Text>
          <Text size="xs" c="red" lineClamp={3}>
            {shortError(status_text)}
          </Text>
        </Stack>
      ),
    },
    { title: t("destination"), visibleFrom: "sm", cell: (task) => repositoryOf(task.dst_resource) },
    {
      title: common("status"),
      sort: "status",
      cell: (task) => <StatusBadge status={task.status} />,
    },
    {
      title: common("duration"),
      visibleFrom: "md",
      cell: (task) => <Duration start={task.start_time} end={task.end_time} />,
    },
    {
      title: common("actions"),
      align: "right",
      cell: ({ id }) => (
        <Button variant="subtle" size="compact-sm" onClick={() => showLog(id)}>
          {common("log")}
        </Button>
      ),
    },
  ];
  const isComplete = status === "" && execution.status === "Succeed";
  const emptyTitle = status ? common("noMatches") : t(isLive ? "listing" : "noTasks");
  return (
    <Section
      bare
      title={t("tasks")}
      description={t("tasksHint")}
      actions={<StatusFilter list={list} hasPending />}
    >
      <DataTable
        label={t("tasks")}
        query={tasks}
        list={list}
        columns={columns}
        rowKey={({ id }) => id}
        empty={
          <EmptyState icon={ListChecks} title={emptyTitle} hint={isComplete && t("noMatch")} />
        }
      />
      {logId && (
        <Dialog title={t("taskLog", { id: logId })} size="xl" onClose={() => showLog(null)}>
          <LogView
            endpoint="GET /replication/executions/:execution/tasks/:task/log"
            params={{ ...params, task: logId }}
            isLive={isLive}
          />
        </Dialog>
      )}
    </Section>
  );
}
