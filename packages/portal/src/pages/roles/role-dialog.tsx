// Creates a custom role from another role, or edits one.

import { Input, NativeSelect, Text, TextInput } from "@mantine/core";
import { useForm } from "@mantine/form";
import { type ApiRole, builtInRoleIds, withImpliedPermissions } from "@sampan/registry/schema";
import type { ReactNode } from "react";
import { send } from "../../api/client.ts";
import { useEdit } from "../../api/edits.ts";
import { saveRecord } from "../../api/records.ts";
import { FormDialog } from "../../components/dialogs.tsx";
import { useCommonText } from "../../i18n/shared-messages.ts";
import { PermissionCheckboxes } from "../people/permission-picker.tsx";
import { useRoleText } from "../people/roles.tsx";
import { useText } from "./messages.ts";

export interface RoleDialogProps {
  readonly roles: readonly ApiRole[];
  /** The role to edit, or the one that a new role starts from. */
  readonly role: ApiRole;
  readonly isNew: boolean;
  readonly onClose: () => void;
}

export function RoleDialog({ roles, role, isNew, onClose }: RoleDialogProps): ReactNode {
  const t = useText();
  const common = useCommonText();
  const textOf = useRoleText();
  const permissionsOf = (id: number) => roles.find((each) => each.id === id)?.permissions ?? [];
  const { name, description } = isNew ? { name: "", description: "" } : role;
  const form = useForm({
    initialValues: { name, description, permissions: role.permissions },
    validate: { name: (text) => (text.trim() === "" ? common("required") : null) },
  });
  const setPermissions = (chosen: readonly string[]) =>
    form.setFieldValue("permissions", withImpliedPermissions(chosen));
  const body = { ...form.values, name: form.values.name.trim() };
  const edit = useEdit(role, body);
  return (
    <FormDialog
      title={isNew ? t("newRole") : t("editRole", { name })}
      size="lg"
      submitLabel={common(isNew ? "create" : "save")}
      success={isNew ? t("roleCreated") : common("saved")}
      validate={() => !form.validate().hasErrors}
      submit={() =>
        isNew
          ? send("POST /roles", { body })
          : saveRecord("PUT /roles/:role", { params: { role: role.id }, ...edit })
      }
      onClose={onClose}
    >
      <TextInput
        label={common("name")}
        description={t("nameHint")}
        data-autofocus
        autoCapitalize="none"
        maxLength={64}
        {...form.getInputProps("name")}
      />
      <TextInput
        label={common("description")}
        maxLength={1024}
        {...form.getInputProps("description")}
      />
      {isNew && (
        <NativeSelect
          label={t("startFrom")}
          defaultValue={role.id}
          data={roles.map((each) => ({ value: String(each.id), label: textOf(each).name }))}
          onChange={(event) => setPermissions(permissionsOf(Number(event.currentTarget.value)))}
        />
      )}
      <Input.Wrapper
        label={t("permissions")}
        labelElement="div"
        description={t("permissionsHint")}
        descriptionProps={{ mb: 6 }}
      >
        <PermissionCheckboxes
          offered={permissionsOf(builtInRoleIds.admin)}
          value={form.values.permissions}
          onChange={setPermissions}
        />
      </Input.Wrapper>
      {!isNew && <Text size="sm">{t("editWarning")}</Text>}
    </FormDialog>
  );
}
