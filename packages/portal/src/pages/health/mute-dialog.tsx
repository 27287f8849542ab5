// Mutes one finding, or all findings of its check, for a time.

import { Checkbox, NativeSelect, Text, TextInput } from "@mantine/core";
import { useForm } from "@mantine/form";
import {
  type ApiHealthFinding,
  type ApiMuteRequest,
  muteReasonCharsMax,
} from "@sampan/registry/schema";
import type { ReactNode } from "react";
import { send } from "../../api/client.ts";
import { FormDialog } from "../../components/dialogs.tsx";
import { useFormats } from "../../components/values.tsx";
import { useCommonText } from "../../i18n/shared-messages.ts";
import { useText } from "./messages.ts";

const hour = 3_600;
const day = 24 * hour;
const periods = [hour, 8 * hour, day, 7 * day, 30 * day, 90 * day, 365 * day];

interface MuteDialogProps {
  readonly finding: ApiHealthFinding;
  readonly onClose: () => void;
}

export function MuteDialog({ finding, onClose }: MuteDialogProps): ReactNode {
  const t = useText();
  const common = useCommonText();
  const { period } = useFormats();
  const { check, object, message } = finding;
  const form = useForm({
    initialValues: { reason: "", seconds: String(day), isWholeCheck: false },
    validate: { reason: (value) => (value.trim() === "" ? common("required") : null) },
  });
  const { reason, seconds, isWholeCheck } = form.values;
  const target = isWholeCheck ? { check } : { check, object };
  const body: ApiMuteRequest = { ...target, reason, seconds: Number(seconds) };
  return (
    <FormDialog
      title={t("muteTitle")}
      submitLabel={t("mute")}
      validate={() => !form.validate().hasErrors}
      submit={() => send("POST /system/health/mutes", { body })}
      onClose={onClose}
    >
      <Text size="sm" lang="en" className="wrap-anywhere">
        {message}
      </Text>
      <TextInput
        label={t("reason")}
        description={t("reasonHint")}
        maxLength={muteReasonCharsMax}
        data-autofocus
        {...form.getInputProps("reason")}
      />
      <NativeSelect
        label={t("period")}
        description={t("mutedHint")}
        data={periods.map((each) => ({ value: String(each), label: period(each * 1_000) }))}
        {...form.getInputProps("seconds")}
      />
      <Checkbox
        label={t("wholeCheck", { check })}
        {...form.getInputProps("isWholeCheck", { type: "checkbox" })}
      />
    </FormDialog>
  );
}
