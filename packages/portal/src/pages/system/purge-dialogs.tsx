// The dialogs that start and schedule a purge of the audit log.

import { Checkbox, Group, NativeSelect, Stack, Text } from "@mantine/core";
import type { ApiJobExecution } from "@sampan/registry/schema";
import { type ReactNode, useState } from "react";
import { FormDialog } from "../../components/dialogs.tsx";
import { NumberField } from "../../components/number-field.tsx";
import { text, useText } from "./messages.ts";
import { type JobParameters, parametersOf, ScheduleDialog, startJob } from "./system-job.tsx";

export const purgeTarget = "/system/purgeaudit";

/** Together they cover every entry. */
const eventTypes = ["pull_artifact", "create_artifact", "delete_artifact", "other"] as const;
const hoursPer = { hours: 1, days: 24 } as const;
const hoursMax = 240_000;

export interface PurgeOptions {
  readonly amount: number | string;
  readonly unit: keyof typeof hoursPer;
  readonly types: string[];
}

/** By default, only pulls older than 90 days are purged. */
export function purgeOptionsOf(parameters: JobParameters): PurgeOptions {
  const { audit_retention_hour: hours = 90 * 24, include_event_types: types = "pull_artifact" } =
    parameters;
  const unit = hours % 24 === 0 ? "days" : "hours";
  return {
    amount: hours / hoursPer[unit],
    unit,
    types: types.split(",").flatMap((type) => type.trim() || []),
  };
}

/** A schedule set through the API can name other types, such as `login_user`. */
export function eventTypeName(type: string): string {
  const known = eventTypes.find((name) => name === type);
  return known === undefined ? type : text(`purge-${known}`);
}

function hoursOf({ amount, unit }: PurgeOptions): number {
  return Number(amount) * hoursPer[unit];
}

function isValidAge(options: PurgeOptions): boolean {
  return hoursOf(options) >= 1 && hoursOf(options) <= hoursMax;
}

function isValid(options: PurgeOptions): boolean {
  return isValidAge(options) && options.types.length > 0;
}

function purgeParameters(options: PurgeOptions): JobParameters {
  return { audit_retention_hour: hoursOf(options), include_event_types: options.types.join(",") };
}

export function PurgeRunDialog({
  isDryRun,
  onClose,
}: {
  isDryRun: boolean;
  onClose: () => void;
}): ReactNode {
  const t = useText();
  const [options, setOptions] = useState(purgeOptionsOf({}));
  return (
    <FormDialog
      title={t(isDryRun ? "dryRun" : "purgeNow")}
      submitLabel={t(isDryRun ? "start" : "purge")}
      isDestructive={!isDryRun}
      success={t("jobStarted")}
      validate={() => isValid(options)}
      submit={() => startJob(purgeTarget, { ...purgeParameters(options), dry_run: isDryRun })}
      onClose={onClose}
    >
      <Text size="sm">{t(isDryRun ? "purgeDryRunHint" : "purgeWarning")}</Text>
      <PurgeInputs value={options} onChange={setOptions} />
    </FormDialog>
  );
}

export function PurgeScheduleDialog(props: {
  current: ApiJobExecution | null;
  onClose: () => void;
}): ReactNode {
  const t = useText();
  const saved = parametersOf(props.current);
  const [options, setOptions] = useState(purgeOptionsOf(saved));
  return (
    <ScheduleDialog
      {...props}
      target={purgeTarget}
      parameters={{ ...saved, ...purgeParameters(options) }}
      isValid={isValid(options)}
    >
      <Text size="sm">{t(saved.dry_run ? "purgeDryRunHint" : "purgeWarning")}</Text>
      <PurgeInputs value={options} onChange={setOptions} />
    </ScheduleDialog>
  );
}

function PurgeInputs({
  value,
  onChange,
}: {
  value: PurgeOptions;
  onChange: (value: PurgeOptions) => void;
}): ReactNode {
  const t = useText();
  const [choices] = useState(() => [...new Set([...eventTypes, ...value.types])]);
  return (
    <>
      <Group gap="xs" align="flex-start" grow>
        <NumberField
          label={t("olderThan")}
          value={value.amount}
          error={isValidAge(value) ? null : t("ageOutOfRange")}
          onChange={(amount) => onChange({ ...value, amount })}
        />
        <NativeSelect
          label={t("unit")}
          data={[
            { value: "days", label: t("days") },
            { value: "hours", label: t("hours") },
          ]}
          value={value.unit}
          onChange={(event) =>
            onChange({ ...value, unit: event.currentTarget.value as PurgeOptions["unit"] })
          }
        />
      </Group>
      <Checkbox.Group
        label={t("entryTypes")}
        value={value.types}
        error={value.types.length === 0 ? t("chooseType") : null}
        onChange={(types) => onChange({ ...value, types })}
      >
        <Stack gap="xs" my="xs">
          {choices.map((type) => (
            <Checkbox key={type} value={type} label={eventTypeName(type)} />
          ))}
        </Stack>
      </Checkbox.Group>
    </>
  );
}
