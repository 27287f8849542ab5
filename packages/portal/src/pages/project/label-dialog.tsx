// Creates or edits a label.

import { ColorSwatch, Group, Text, TextInput } from "@mantine/core";
import { useForm } from "@mantine/form";
import type { ApiLabel } from "@sampan/registry/schema";
import { Check } from "lucide-react";
import type { ReactNode } from "react";
import { send } from "../../api/client.ts";
import { useEdit } from "../../api/edits.ts";
import { saveRecord } from "../../api/records.ts";
import { FormDialog } from "../../components/dialogs.tsx";
import { LabelBadge } from "../../components/label-badge.tsx";
import { parseColor, textColorOn } from "../../components/label-colors.ts";
import { useCommonText } from "../../i18n/shared-messages.ts";
import { useText } from "./messages.ts";

const swatches = [
  "#1971c2",
  "#0b7285",
  "#237a36",
  "#ffd43b",
  "#ffa94d",
  "#c92a2a",
  "#c2255c",
  "#6741d9",
  "#495057",
  "#dee2e6",
] as const;
const nameBytesMax = 128;

export type LabelScope = Pick<ApiLabel, "scope" | "project_id">;

export interface LabelDialogProps {
  /** Null creates a label. */
  readonly label: ApiLabel | null;
  readonly scope: LabelScope;
  readonly onClose: () => void;
}

export function LabelDialog({ label, scope, onClose }: LabelDialogProps): ReactNode {
  const t = useText();
  const common = useCommonText();
  const form = useForm({
    initialValues: {
      name: label?.name ?? "",
      description: label?.description ?? "",
      color: label?.color ?? swatches[0],
    },
    validate: {
      name: (name) => {
        if (name.trim() === "") return common("required");
        return new TextEncoder().encode(name.trim()).length > nameBytesMax
          ? t("labelTooLong")
          : null;
      },
      // Another client may have stored any text, which can stay.
      color: (color) =>
        color.trim() === "" || color === label?.color || parseColor(color)
          ? null
          : t("colorInvalid"),
    },
  });
  const body = {
    ...scope,
    name: form.values.name.trim(),
    description: form.values.description.trim(),
    color: parseColor(form.values.color) ?? form.values.color.trim(),
  };
  const edit = useEdit(label, body);
  return (
    <FormDialog
      title={t(label ? "editLabel" : "newLabel")}
      submitLabel={common(label ? "save" : "create")}
      success={label ? common("saved") : t("labelCreated")}
      validate={() => !form.validate().hasErrors}
      submit={() =>
        label
          ? saveRecord("PUT /labels/:label", { params: { label: label.id }, ...edit })
          : send("POST /labels", { body })
      }
      onClose={onClose}
    >
      <TextInput
        label={common("name")}
        data-autofocus
        autoComplete="off"
        maxLength={nameBytesMax}
        {...form.getInputProps("name")}
      />
      <TextInput
        label={common("description")}
        placeholder={t("optional")}
        maxLength={1024}
        {...form.getInputProps("description")}
      />
      <TextInput
        label={t("color")}
        placeholder={t("optional")}
        maxLength={32}
        {...form.getInputProps("color")}
      />
      <Group gap="xs">
        {swatches.map((color) => (
          <ColorSwatch
            key={color}
            component="button"
            type="button"
            color={color}
            aria-label={t("useColor", { color })}
            aria-pressed={color === body.color}
            style={{ cursor: "pointer" }}
            onClick={() => form.setFieldValue("color", color)}
          >
            {color === body.color && <Check size={15} color={textColorOn(color)} />}
          </ColorSwatch>
        ))}
      </Group>
      <Group gap="xs">
        <Text size="sm" c="dimmed">
          {t("preview")}
        </Text>
        <LabelBadge label={{ ...body, name: body.name || t("label") }} />
      </Group>
    </FormDialog>
  );
}
