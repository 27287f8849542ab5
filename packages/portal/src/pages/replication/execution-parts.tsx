// What the list of executions and an execution's page share: progress, filter and stop.

import { Button, NativeSelect, Progress, Stack, Text } from "@mantine/core";
import type { ApiReplicationExecution } from "@sampan/registry/schema";
import { type ReactNode, useState } from "react";
import { send } from "../../api/client.ts";
import { ConfirmDialog } from "../../components/dialogs.tsx";
import type { ListState } from "../../components/list-state.ts";
import { useFormats } from "../../components/values.tsx";
import { useCommonText } from "../../i18n/shared-messages.ts";
import { useText } from "./messages.ts";

interface ExecutionProps {
  readonly execution: ApiReplicationExecution;
}

export function ExecutionProgress({ execution }: ExecutionProps): ReactNode {
  const t = useText();
  const { bytes } = useFormats();
  const { total, succeed, failed, stopped, status, saved_by_deltas: saved = 0 } = execution;
  if (total === 0)
    return (
      <Text size="xs" c="dimmed">
        {t(status === "InProgress" ? "listing" : "noTasks")}
      </Text>
    );
  const parts = [
    t("tasksDone", { done: succeed, count: total }),
    failed > 0 && t("tasksFailed", { count: failed }),
    stopped > 0 && t("tasksStopped", { count: stopped }),
    saved > 0 && t("savedByDeltas", { size: bytes(saved) }),
  ];
  return (
    <Stack gap={4} miw={110}>
      <Progress.Root aria-hidden>
        {Object.entries({ green: succeed, red: failed, gray: stopped }).map(([color, count]) => (
          <Progress.Section
            key={color}
            color={color}
            value={(100 * count) / total}
            withAria={false}
          />
        ))}
      </Progress.Root>
      <Text size="xs" c="dimmed">
        {parts.filter(Boolean).join(" · ")}
      </Text>
    </Stack>
  );
}

const statusNames = {
  Pending: "pending",
  InProgress: "running",
  Succeed: "succeeded",
  Failed: "failed",
  Stopped: "stopped",
} as const;

export function StatusFilter({
  list,
  hasPending,
}: {
  readonly list: ListState;
  readonly hasPending?: boolean;
}): ReactNode {
  const t = useText();
  const common = useCommonText();
  const choices = Object.entries(statusNames)
    .filter(([value]) => hasPending || value !== "Pending")
    .map(([value, name]) => ({ value, label: common(name) }));
  return (
    <NativeSelect
      aria-label={common("status")}
      data={[{ value: "", label: t("anyStatus") }, ...choices]}
      value={list.get("status")}
      onChange={(event) => list.set({ status: event.currentTarget.value })}
    />
  );
}

export function StopButton({
  execution,
  size,
}: ExecutionProps & { readonly size?: "compact-sm" }): ReactNode {
  const t = useText();
  const common = useCommonText();
  const [isOpen, setOpen] = useState(false);
  const { id, status, trigger } = execution;
  if (status !== "InProgress") return null;
  return (
    <>
      <Button variant="default" size={size} onClick={() => setOpen(true)}>
        {common("stop")}
      </Button>
      {isOpen && (
        <ConfirmDialog
          title={t("stopExecution", { id })}
          submitLabel={common("stop")}
          submit={() =>
            send("PUT /replication/executions/:execution", { params: { execution: id } })
          }
          onClose={() => setOpen(false)}
        >
          {t("stopWarning")} {trigger === "event_based" && t("stopEventWarning")}
        </ConfirmDialog>
      )}
    </>
  );
}
