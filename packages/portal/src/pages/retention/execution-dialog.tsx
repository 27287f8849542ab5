// Shows what one retention execution deleted or would delete, with the log of each repository.

import {
  Alert,
  Badge,
  Button,
  Group,
  SegmentedControl,
  SimpleGrid,
  Stack,
  Text,
} from "@mantine/core";
import type { ApiRetentionExecution, ApiRetentionTask } from "@sampan/registry/schema";
import { History } from "lucide-react";
import { type ReactNode, useState } from "react";
import { usePage, usePlainText } from "../../api/queries.ts";
import { useProject } from "../../api/session.ts";
import { type Column, DataTable } from "../../components/data-table.tsx";
import { Dialog } from "../../components/dialogs.tsx";
import { useListState } from "../../components/list-state.ts";
import { Stat } from "../../components/page.tsx";
import { EmptyState, Loaded } from "../../components/states.tsx";
import { isUnfinished, StatusBadge, useFormats } from "../../components/values.tsx";
import { useCommonText } from "../../i18n/shared-messages.ts";
import { RestoreDialog, UndoExecutionButton } from "../undo/restore-plan.tsx";
import { Deletions } from "./deletions.tsx";
import { useText } from "./messages.ts";
import { emptiedText } from "./policy-changes.ts";
import { TaskLog } from "./task-log.tsx";

export interface ExecutionDialogProps {
  /** The ID of the execution's policy. */
  readonly policy: number;
  readonly execution: ApiRetentionExecution;
  readonly onClose: () => void;
}

export function ExecutionDialog({ policy, execution, onClose }: ExecutionDialogProps): ReactNode {
  const t = useText();
  const common = useCommonText();
  const { number, bytes } = useFormats();
  const isLive = isUnfinished(execution.status);
  const list = useListState({ prefix: "tasks_" });
  const params = { policy, execution: execution.id };
  const tasks = usePage("GET /retentions/:policy/executions/:execution/tasks", {
    params,
    query: list.query,
    isLive,
  });
  const [logged, setLogged] = useState<Pick<ApiRetentionTask, "id" | "repository"> | null>(null);
  const [view, setView] = useState("deletions");
  const log = usePlainText("GET /retentions/:policy/executions/:execution/tasks/:task", {
    params: { ...params, task: logged?.id ?? "" },
    enabled: logged !== null,
    isLive,
  });
  const logList = useListState({ prefix: "log_" });
  const closeLog = (): void => {
    setLogged(null);
    logList.set({});
  };
  const { project, can } = useProject();
  const [isUndoing, setUndoing] = useState(false);
  if (isUndoing) {
    const selection = { project: project.name, retention_execution: execution.id };
    return <RestoreDialog selection={selection} onClose={onClose} />;
  }
  const hasDeletions = Boolean(execution.deleted_artifacts || execution.deleted_tags);
  const hasDeleted = !execution.dry_run && hasDeletions;
  const canUndo = hasDeleted && !isLive && can("repository:push") && !project.registry_id;
  const columns: Column<ApiRetentionTask>[] = [
    {
      title: t("repository"),
      cell: (task) => (
        <Group gap="xs">
          <span className="wrap-anywhere">{task.repository}</span>
          {task.emptied !== undefined && <Badge color="red">{t("leftEmpty")}</Badge>}
        </Group>
      ),
    },
    {
      title: common("status"),
      visibleFrom: "sm",
      cell: (task) => <StatusBadge status={task.status} />,
    },
    {
      title: t("retained"),
      cell: (task) => t("part", { part: number(task.retained), total: number(task.total) }),
    },
    { title: t("freed"), align: "right", cell: (task) => bytes(task.freed_bytes ?? 0) },
    {
      title: common("actions"),
      align: "right",
      cell: (task) => (
        <Button variant="default" size="compact-xs" onClick={() => setLogged(task)}>
          {common("log")}
        </Button>
      ),
    },
  ];
  const kind = execution.dry_run ? "Dry" : "Real";
  return (
    <Dialog title={t(`title${kind}`, { id: execution.id })} size="xl" onClose={onClose}>
      <Stack>
        <Group gap="xs">
          <StatusBadge status={execution.status} />
          <Text size="sm" c="dimmed" flex="1 1 12rem">
            {t(`note${kind}`)}
          </Text>
          {canUndo && <UndoExecutionButton onClick={() => setUndoing(true)} />}
        </Group>
        {execution.status_message && (
          <Alert color="red" className="wrap-anywhere">
            {execution.status_message}
          </Alert>
        )}
        {execution.emptied_repositories && (
          <Alert color="yellow" className="wrap-anywhere">
            {emptiedText(kind, execution.emptied_repositories, execution.emptied)}
          </Alert>
        )}
        <SimpleGrid cols={{ base: 1, xs: 3 }}>
          <Stat label={t(`artifacts${kind}`)} value={number(execution.deleted_artifacts ?? 0)} />
          <Stat label={t(`tags${kind}`)} value={number(execution.deleted_tags ?? 0)} />
          <Stat
            label={t(`bytes${kind}`)}
            value={bytes(execution.freed_bytes ?? 0)}
            hint={
              execution.trash_bytes ? t("waitsInBin", { size: bytes(execution.trash_bytes) }) : null
            }
          />
        </SimpleGrid>
        {hasDeletions && !logged && (
          <SegmentedControl
            aria-label={t("repositories")}
            value={view}
            onChange={setView}
            data={[
              { value: "deletions", label: t(execution.dry_run ? "wouldBeDeleted" : "DEL") },
              { value: "repositories", label: t("allRepositories") },
            ]}
          />
        )}
        {logged ? (
          <>
            <Group justify="space-between">
              <Text fw={600} className="wrap-anywhere">
                {t("logOf", { name: logged.repository })}
              </Text>
              <Button variant="default" size="compact-sm" autoFocus onClick={closeLog}>
                {t("closeLog")}
              </Button>
            </Group>
            <Loaded query={log}>
              {(text) => <TaskLog log={text} isDryRun={execution.dry_run} />}
            </Loaded>
          </>
        ) : hasDeletions && view === "deletions" ? (
          <Deletions policy={policy} execution={execution} onOpenLog={setLogged} />
        ) : (
          <DataTable
            label={t("repositories")}
            query={tasks}
            list={list}
            columns={columns}
            rowKey={({ id }) => id}
            empty={<EmptyState icon={History} title={t(isLive ? "starting" : "noRepositories")} />}
          />
        )}
      </Stack>
    </Dialog>
  );
}
