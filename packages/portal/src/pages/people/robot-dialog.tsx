// Creates or edits a robot.

import { Button, NativeSelect, SimpleGrid, TextInput } from "@mantine/core";
import type { ApiRobot, ApiRobotCreated } from "@sampan/registry/schema";
import { Plus } from "lucide-react";
import type { ReactNode } from "react";
import { send } from "../../api/client.ts";
import { useEdit } from "../../api/edits.ts";
import { saveRecord } from "../../api/records.ts";
import { FormDialog } from "../../components/dialogs.tsx";
import { NumberField } from "../../components/number-field.tsx";
import { useFormats } from "../../components/values.tsx";
import { useCommonText } from "../../i18n/shared-messages.ts";
import { GrantFields } from "./grant-fields.tsx";
import { useText } from "./messages.ts";
import { PermissionPicker } from "./permission-picker.tsx";
import { RepositoryLimitField } from "./repository-limit-field.tsx";
import { newGrant, type RobotForm, robotRequest, useRobotForm } from "./robot-form.ts";

export interface RobotDialogProps {
  /** Null creates a robot. */
  readonly robot: ApiRobot | null;
  /** Null for a system robot. */
  readonly project: string | null;
  readonly onSecret: (created: ApiRobotCreated) => void;
  readonly onClose: () => void;
}

export function RobotDialog({ robot, project, onSecret, onClose }: RobotDialogProps): ReactNode {
  const t = useText();
  const common = useCommonText();
  const form = useRobotForm(robot, project);
  const edit = useEdit(robot, robotRequest(form.values, robot, project));
  const submit = async (): Promise<ApiRobotCreated | null> => {
    if (robot === null) return send("POST /robots", { body: edit.after });
    await saveRecord("PUT /robots/:robot", { params: { robot: robot.id }, ...edit });
    return null;
  };
  return (
    <FormDialog
      title={robot ? t("editRobot", { name: robot.name }) : t("newRobot")}
      size="lg"
      submitLabel={common(robot ? "save" : "create")}
      success={robot ? common("saved") : undefined}
      validate={() => !form.validate().hasErrors}
      submit={submit}
      onDone={(created) => (created ? onSecret(created) : onClose())}
      onClose={onClose}
    >
      {!robot && (
        <TextInput
          label={common("name")}
          description={t("robotNameHint")}
          data-autofocus
          autoComplete="off"
          autoCapitalize="none"
          maxLength={255}
          {...form.getInputProps("name")}
        />
      )}
      <TextInput
        label={common("description")}
        placeholder={t("optional")}
        data-autofocus
        maxLength={1024}
        {...form.getInputProps("description")}
      />
      <ExpiryFields form={form} robot={robot} />
      {project !== null && (
        <RepositoryLimitField
          value={form.values.grants[0]?.repositories}
          onChange={(patterns) => form.setFieldValue("grants.0.repositories", patterns)}
        />
      )}
      {project === null ? (
        <SystemRobotFields form={form} />
      ) : (
        <PermissionPicker
          kind="project"
          {...form.getInputProps("grants.0.permissions")}
          value={form.values.grants[0]?.permissions ?? []}
        />
      )}
    </FormDialog>
  );
}

function ExpiryFields({ form, robot }: { form: RobotForm; robot: ApiRobot | null }): ReactNode {
  const t = useText();
  const { dateTime } = useFormats();
  const options = [
    { value: "days", label: t("expiryDays") },
    { value: "never", label: t("neverExpires") },
  ];
  if (robot?.expires_at !== -1) {
    const current = new Date((robot?.expires_at ?? 0) * 1000);
    // The API accepts durations that end after the last date that JavaScript can represent.
    const date = Number.isNaN(current.getTime()) ? "∞" : dateTime(current);
    options.unshift({
      value: "unset",
      label: robot ? t("expiryUnchanged", { date }) : t("expiryDefault"),
    });
  }
  return (
    <SimpleGrid cols={{ base: 1, xs: 2 }}>
      <NativeSelect label={t("expires")} data={options} {...form.getInputProps("expiry")} />
      {form.values.expiry === "days" && (
        <NumberField label={t("days")} {...form.getInputProps("days")} />
      )}
    </SimpleGrid>
  );
}

function SystemRobotFields({ form }: { form: RobotForm }): ReactNode {
  const t = useText();
  return (
    <>
      {form.values.grants.map((grant, index) => (
        <GrantFields
          key={grant.key}
          grant={grant}
          projectsError={form.errors[`grants.${index}.projects`]}
          permissionsError={form.errors[`grants.${index}.permissions`]}
          onChange={(field, value) => form.setFieldValue(`grants.${index}.${field}`, value)}
          onRemove={() => form.removeListItem("grants", index)}
        />
      ))}
      <Button
        variant="default"
        size="xs"
        mr="auto"
        leftSection={<Plus size={14} />}
        onClick={() => form.insertListItem("grants", newGrant([]))}
      >
        {t("addGrant")}
      </Button>
      <PermissionPicker
        kind="system"
        {...form.getInputProps("system")}
        value={form.values.system}
      />
    </>
  );
}
