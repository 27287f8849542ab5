// What all lists of jobs share: the type's name, and the log and stop actions.

import { Button, Group } from "@mantine/core";
import type { ReactNode } from "react";
import { send } from "../../api/client.ts";
import { LogView } from "../../components/code.tsx";
import { ConfirmDialog, Dialog } from "../../components/dialogs.tsx";
import { useListState } from "../../components/list-state.ts";
import { useCommonText } from "../../i18n/shared-messages.ts";
import { text, useText } from "./messages.ts";

export const jobTypes = [
  "ESTARGZ_BULK_CONVERSION",
  "ESTARGZ_TAG_CLEANUP",
  "ESTARGZ_CONVERSION",
  "EXECUTION_SWEEP",
  "GARBAGE_COLLECTION",
  "IMAGE_SCAN",
  "P2P_PREHEAT",
  "P2P_PREHEAT_SCHEDULE",
  "PURGE_AUDIT_LOG",
  "REPLICATION",
  "RESTORE",
  "RETENTION",
  "RETENTION_SWEEP",
  "SBOM",
  "SCAN_ALL",
  "SCAN_DATA_EXPORT",
] as const;

export function jobTypeName(type: string): string {
  const known = [...jobTypes, "SCHEDULER" as const].find((name) => name === type);
  return known === undefined ? type : text(known);
}

/** The id of the job whose log is open, which is stored in the URL. 0 means none. */
function useOpenLog(): [number, (id: number | null) => void] {
  const list = useListState();
  const id = /^\d{1,15}$/.test(list.get("log")) ? Number(list.get("log")) : 0;
  return [id, (log) => list.set({ log, page: list.get("page") })];
}

export interface JobActionsProps {
  readonly id: number;
  readonly canStop: boolean;
  readonly onStop: () => void;
}

export function JobActions({ id, canStop, onStop }: JobActionsProps): ReactNode {
  const t = useText();
  const common = useCommonText();
  const [, openLog] = useOpenLog();
  return (
    <Group gap={4} justify="flex-end" wrap="nowrap">
      {canStop && (
        <Button
          variant="default"
          size="compact-xs"
          aria-label={t("stopJob", { id })}
          onClick={onStop}
        >
          {common("stop")}
        </Button>
      )}
      <Button
        variant="default"
        size="compact-xs"
        aria-label={t("logOf", { id })}
        onClick={() => openLog(id)}
      >
        {common("log")}
      </Button>
    </Group>
  );
}

/** The routes of one job. Their parameter is called `job` or `id`. */
type JobPath = "/jobservice/jobs/:job" | "/system/gc/:id" | "/system/purgeaudit/:id";

/** Shows a job's log once `JobActions` has opened it. */
export function LogDialog({
  path,
  isLive,
}: {
  path: JobPath;
  isLive: (id: number) => boolean;
}): ReactNode {
  const t = useText();
  const [id, openLog] = useOpenLog();
  if (id === 0) return null;
  return (
    <Dialog title={t("logOf", { id })} size="xl" onClose={() => openLog(null)}>
      <LogView endpoint={`GET ${path}/log`} params={{ id, job: id }} isLive={isLive(id)} />
    </Dialog>
  );
}

interface StopDialogProps {
  readonly path: JobPath;
  readonly id: number;
  readonly onClose: () => void;
}

export function StopDialog({ path, id, onClose }: StopDialogProps): ReactNode {
  const t = useText();
  const common = useCommonText();
  return (
    <ConfirmDialog
      title={t("stopJob", { id })}
      submitLabel={common("stop")}
      success={t("stopRequested")}
      submit={() => send(`PUT ${path}`, { params: { id, job: id } })}
      onClose={onClose}
    >
      {t("stopJobWarning")}
    </ConfirmDialog>
  );
}
