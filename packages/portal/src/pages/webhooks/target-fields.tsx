// The fields of one target in the webhook dialog.

import {
  Button,
  Checkbox,
  Fieldset,
  Group,
  NativeSelect,
  SimpleGrid,
  Stack,
  TextInput,
} from "@mantine/core";
import type { ReactNode } from "react";
import { useText } from "./messages.ts";
import { formats, type TargetValues, wouldLose } from "./target-form.ts";

export interface TargetFieldsProps {
  readonly number: number;
  readonly target: TargetValues;
  /** True once the user has tried to save. */
  readonly showsErrors: boolean;
  readonly onChange: (target: TargetValues) => void;
  /** Absent for the only target. */
  readonly onRemove?: () => void;
}

const credentials = ["secret", "authHeader"] as const;
const isAddress = (text: string): boolean => /^https?:\/\/\S+$/i.test(text.trim());

export function isValidTarget(target: TargetValues): boolean {
  return isAddress(target.address) && !credentials.some((field) => wouldLose(target, field));
}

export function TargetFields(props: TargetFieldsProps): ReactNode {
  const { number, target, showsErrors, onChange, onRemove } = props;
  const t = useText();
  const change = (changes: Partial<TargetValues>): void => onChange({ ...target, ...changes });
  const credential = (field: (typeof credentials)[number]): ReactNode => {
    const values = target[field];
    return (
      <Stack key={field} gap="xs">
        <TextInput
          type="password"
          autoComplete="new-password"
          label={t(field)}
          description={t(`${field}Hint`)}
          inputWrapperOrder={["label", "input", "description", "error"]}
          placeholder={t(values.isStored && !values.isRemoved ? "unchanged" : "none")}
          disabled={values.isRemoved}
          value={values.text}
          error={showsErrors && wouldLose(target, field) && t("enterAgain")}
          onChange={(event) => change({ [field]: { ...values, text: event.currentTarget.value } })}
        />
        {values.isStored && (
          <Checkbox
            label={t(`${field}Remove`)}
            checked={values.isRemoved}
            onChange={({ currentTarget }) =>
              change({ [field]: { ...values, text: "", isRemoved: currentTarget.checked } })
            }
          />
        )}
      </Stack>
    );
  };
  return (
    <Fieldset legend={t("targetNumber", { number })}>
      <Stack gap="sm">
        <Group gap="xs" align="flex-start">
          <TextInput
            type="url"
            label={t("address")}
            flex="1 1 14rem"
            required
            maxLength={2048}
            placeholder="https://ci.example.com/hook"
            value={target.address}
            error={showsErrors && !isAddress(target.address) && t("addressInvalid")}
            onChange={(event) => change({ address: event.currentTarget.value })}
          />
          <NativeSelect
            label={t("format")}
            data={formats.map((value) => ({ value, label: t(value) }))}
            value={target.format}
            onChange={(event) =>
              change({ format: event.currentTarget.value as TargetValues["format"] })
            }
          />
        </Group>
        <SimpleGrid cols={{ base: 1, sm: 2 }}>{credentials.map(credential)}</SimpleGrid>
        <Group justify="space-between">
          <Checkbox
            label={t("verifyCertificate")}
            checked={target.verifiesCertificate}
            onChange={(event) => change({ verifiesCertificate: event.currentTarget.checked })}
          />
          {onRemove && (
            <Button variant="default" size="compact-sm" onClick={onRemove}>
              {t("removeTarget")}
            </Button>
          )}
        </Group>
      </Stack>
    </Fieldset>
  );
}
