// Edits the schedule of a retention policy, and whether it counts artifacts or tags.

import { Radio, Stack, Text } from "@mantine/core";
import { type ApiRetentionPolicy, retentionTrigger } from "@sampan/registry/schema";
import { type ReactNode, useState } from "react";
import { useEdit } from "../../api/edits.ts";
import { touchedFields } from "../../api/merge.ts";
import { useProject } from "../../api/session.ts";
import { FormDialog } from "../../components/dialogs.tsx";
import { isValidSchedule, ScheduleInput, scheduleOf } from "../../components/schedule-input.tsx";
import { useCommonText } from "../../i18n/shared-messages.ts";
import { useText } from "./messages.ts";
import { changePolicy } from "./policy-changes.ts";

export interface SettingsDialogProps {
  readonly policy: ApiRetentionPolicy;
  readonly onClose: () => void;
}

export function SettingsDialog({ policy, onClose }: SettingsDialogProps): ReactNode {
  const t = useText();
  const common = useCommonText();
  const project = useProject().project.name;
  const [schedule, setSchedule] = useState(scheduleOf(policy.trigger?.settings?.cron));
  const [unit, setUnit] = useState(policy.unit ?? "artifact");
  const { shown, before, after } = useEdit(policy, {
    unit,
    trigger: retentionTrigger(schedule.cron),
  });
  return (
    <FormDialog
      title={t("editSettings")}
      size="lg"
      submitLabel={common("save")}
      success={common("saved")}
      validate={() => isValidSchedule(schedule)}
      submit={() =>
        changePolicy(project, { shown, isEdit: true }, () => touchedFields(before, after))
      }
      onClose={onClose}
    >
      <ScheduleInput value={schedule} onChange={setSchedule} />
      {schedule.type !== "None" && <Text size="sm">{t("scheduleWarning")}</Text>}
      <Radio.Group
        label={t("unit")}
        value={unit}
        onChange={(value) => setUnit(value as typeof unit)}
      >
        <Stack gap="xs" mt="xs">
          {(["artifact", "tag"] as const).map((value) => (
            <Radio key={value} value={value} label={t(value)} description={t(`${value}Hint`)} />
          ))}
        </Stack>
      </Radio.Group>
    </FormDialog>
  );
}
