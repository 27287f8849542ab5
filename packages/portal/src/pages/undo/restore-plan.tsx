// Shows the plan for undoing an execution or returning to a time, and then starts the job.

import { Button, Checkbox, Text } from "@mantine/core";
import { useDebouncedValue } from "@mantine/hooks";
import type { ApiRestoreJob, ApiRestoreRequest } from "@sampan/registry/schema";
import { useQuery } from "@tanstack/react-query";
import { History, Undo2 } from "lucide-react";
import { type ReactNode, useState } from "react";
import { send } from "../../api/client.ts";
import { keyOf } from "../../api/queries.ts";
import { useProject } from "../../api/session.ts";
import { FormDialog } from "../../components/dialogs.tsx";
import { Loaded } from "../../components/states.tsx";
import { TimeInput } from "../system/time-input.tsx";
import { useText } from "./messages.ts";
import { RestoreJobDialog, useSelectionText } from "./restore-jobs.tsx";
import { RestoreSteps } from "./restore-steps.tsx";

const typingPauseMs = 400;

export interface RestoreDialogProps {
  readonly selection: ApiRestoreRequest;
  readonly asksTime?: boolean;
  readonly onClose: () => void;
}

export function RestoreDialog({ selection, asksTime, onClose }: RestoreDialogProps): ReactNode {
  const t = useText();
  const selectionText = useSelectionText();
  const [typedAt, setTypedAt] = useState("");
  const [at] = useDebouncedValue(typedAt, typingPauseMs);
  const [overwrite, setOverwrite] = useState(false);
  const [job, setJob] = useState<ApiRestoreJob | null>(null);
  const body = { ...selection, ...(asksTime ? { at } : { overwrite }) };
  const isComplete = !asksTime || at !== "";
  const plan = useQuery({
    queryKey: [keyOf("POST /restores/plan"), body],
    queryFn: ({ signal }) => send("POST /restores/plan", { body, signal }),
    enabled: isComplete,
    // The plan must not change while the user reads it, and is not reused by a later dialog.
    staleTime: "static",
    gcTime: 0,
  });
  const counts = plan.data?.counts;
  const deletes = Boolean(counts?.deleted_artifacts || counts?.deleted_tags);
  const changes = deletes || Boolean(counts?.artifacts || counts?.tags);
  if (job !== null) return <RestoreJobDialog id={job.id} planned={counts} onClose={onClose} />;
  return (
    <FormDialog
      title={asksTime ? t("restoreToTime") : selectionText(selection)}
      size="xl"
      submitLabel={t("restore")}
      isDestructive={deletes}
      isDisabled={!changes || at !== typedAt}
      submit={() =>
        send("POST /restores", { body: { ...body, planned_at: plan.data?.planned_at } })
      }
      onDone={setJob}
      onClose={onClose}
    >
      {asksTime && (
        <TimeInput
          data-autofocus
          step={1}
          label={t("time")}
          description={t("timeHint", { name: selection.repository ?? selection.project ?? "" })}
          value={typedAt}
          onChange={setTypedAt}
        />
      )}
      {isComplete && (
        <Loaded query={plan}>
          {({ total, ...rest }) => (
            <>
              <Text size="sm">{t(total === 0 ? "nothingToRestore" : "planHint")}</Text>
              <RestoreSteps stage="plan" {...rest} />
              {total > rest.steps.length && (
                <Text size="sm" c="dimmed">
                  {t("more", { count: total - rest.steps.length })}
                </Text>
              )}
            </>
          )}
        </Loaded>
      )}
      {!asksTime && (overwrite || Boolean(counts?.conflicts)) && (
        <Checkbox
          label={t("overwrite")}
          description={t("overwriteHint")}
          checked={overwrite}
          onChange={(event) => setOverwrite(event.currentTarget.checked)}
        />
      )}
    </FormDialog>
  );
}

/** Without `repository`, it restores the whole project. */
export function RestoreToTimeButton({ repository }: { repository?: string }): ReactNode {
  const t = useText();
  const { project, can, limitOf } = useProject();
  const [isOpen, setOpen] = useState(false);
  if (!can("repository:push") || !can("artifact:delete") || project.registry_id) return null;
  if (repository === undefined && limitOf("artifact:delete")) return null;
  return (
    <>
      <Button variant="default" leftSection={<History size={15} />} onClick={() => setOpen(true)}>
        {t("restoreToTime")}
      </Button>
      {isOpen && (
        <RestoreDialog
          asksTime
          selection={{ project: project.name, repository }}
          onClose={() => setOpen(false)}
        />
      )}
    </>
  );
}

export function UndoExecutionButton({ onClick }: { onClick: () => void }): ReactNode {
  const t = useText();
  return (
    <Button variant="default" leftSection={<Undo2 size={15} />} onClick={onClick}>
      {t("undoExecution")}
    </Button>
  );
}
