// An input for a storage limit: an amount and its unit. An empty amount means no limit.

import { Group, NativeSelect } from "@mantine/core";
import { type ReactNode, useState } from "react";
import { defineMessages } from "../i18n/messages.ts";
import { useCommonText } from "../i18n/shared-messages.ts";
import { NumberField } from "./number-field.tsx";

const { useText } = defineMessages(
  "size-input",
  { unit: "Unit", outOfRange: "Enter more than 0 and at most 1,024 TiB" },
  { unit: "单位", outOfRange: "请输入大于 0 且不超过 1,024 TiB 的值" },
);

const units = { MiB: 2 ** 20, GiB: 2 ** 30, TiB: 2 ** 40 } as const;
type Unit = keyof typeof units;
const bytesMax = 2 ** 50;

/** Returns true for the limits that the API accepts. */
export function isStorageLimit(bytes: number): boolean {
  return bytes === -1 || (bytes > 0 && bytes <= bytesMax);
}

export interface SizeInputProps {
  readonly label: string;
  readonly description?: ReactNode;
  /** Bytes, or -1 for no limit. */
  readonly value: number;
  readonly onChange: (bytes: number) => void;
  readonly error?: ReactNode;
  readonly disabled?: boolean;
}

interface Entry {
  readonly amount: number | string;
  readonly unit: Unit;
}

export function SizeInput(props: SizeInputProps): ReactNode {
  const { label, description, value, onChange, error, disabled } = props;
  const t = useText();
  const common = useCommonText();
  const [typed, setTyped] = useState<Entry | null>(null);
  // The user's own unit and digits stay, unless the parent has set another value.
  const entry = typed !== null && bytesOf(typed) === value ? typed : entryOf(value);
  const change = (next: Entry): void => {
    setTyped(next);
    onChange(bytesOf(next));
  };
  return (
    <NumberField
      allowDecimal
      label={label}
      description={description}
      placeholder={common("unlimited")}
      error={error ?? (isStorageLimit(value) ? null : t("outOfRange"))}
      disabled={disabled}
      value={entry.amount}
      onChange={(amount) => change({ ...entry, amount })}
      styles={{ wrapper: { flex: 1 } }}
      inputContainer={(input) => (
        <Group gap="xs" wrap="nowrap" align="center" maw={320}>
          {input}
          <NativeSelect
            aria-label={t("unit")}
            data={Object.keys(units)}
            disabled={disabled}
            mt={description ? 5 : 0}
            value={entry.unit}
            onChange={(event) => change({ ...entry, unit: event.currentTarget.value as Unit })}
          />
        </Group>
      )}
    />
  );
}

function bytesOf({ amount, unit }: Entry): number {
  return amount === "" ? -1 : Math.round((Number(amount) || 0) * units[unit]);
}

function entryOf(bytes: number): Entry {
  if (bytes < 0) return { amount: "", unit: "GiB" };
  const unit = bytes >= units.TiB ? "TiB" : bytes >= units.GiB ? "GiB" : "MiB";
  return { amount: Number((bytes / units[unit]).toPrecision(6)), unit };
}
