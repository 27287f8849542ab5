// Creates or renames a group.

import { Alert, NativeSelect, TextInput } from "@mantine/core";
import { useForm } from "@mantine/form";
import type { ApiGroup } from "@sampan/registry/schema";
import type { ReactNode } from "react";
import { send } from "../../api/client.ts";
import { useEdit } from "../../api/edits.ts";
import { saveRecord } from "../../api/records.ts";
import { useSession } from "../../api/session.ts";
import { FormDialog } from "../../components/dialogs.tsx";
import { useCommonText } from "../../i18n/shared-messages.ts";
import { useText } from "./messages.ts";

export const groupTypes = { LDAP: 1, OIDC: 3 } as const;
export const groupNameCharsMax = 255;

export interface GroupDialogProps {
  /** Null creates a group. */
  readonly group: ApiGroup | null;
  readonly onClose: () => void;
}

export function GroupDialog({ group, onClose }: GroupDialogProps): ReactNode {
  const t = useText();
  const common = useCommonText();
  const { auth_mode: mode } = useSession().info;
  const startsAsLdap = group === null ? mode === "ldap_auth" : group.group_type === groupTypes.LDAP;
  const needsDn = (type: string): boolean => group === null && type === "LDAP";
  const required = (text: string): string | null =>
    text.trim() === "" ? common("required") : null;
  const form = useForm<{ type: keyof typeof groupTypes; name: string; dn: string }>({
    initialValues: { type: startsAsLdap ? "LDAP" : "OIDC", name: group?.group_name ?? "", dn: "" },
    validate: {
      name: (name, { type }) => (needsDn(type) ? null : required(name)),
      dn: (dn, { type }) => (needsDn(type) ? required(dn) : null),
    },
  });
  const { type, name, dn } = form.values;
  const body = {
    group_name: name,
    group_type: groupTypes[type],
    ldap_group_dn: needsDn(type) ? dn.trim() : "",
  };
  const edit = useEdit(group, body);
  return (
    <FormDialog
      title={group ? t("renameGroup", { name: group.group_name }) : t("newGroup")}
      submitLabel={common(group ? "save" : "create")}
      success={group ? common("saved") : t("groupCreated")}
      validate={() => !form.validate().hasErrors}
      submit={() =>
        group
          ? saveRecord("PUT /usergroups/:group", {
              params: { group: group.id },
              ...edit,
              bodyOf: ({ group_name }) => ({ group_name }),
            })
          : send("POST /usergroups", { body })
      }
      onClose={onClose}
    >
      {group === null && (
        <NativeSelect
          label={t("provider")}
          data={Object.keys(groupTypes)}
          {...form.getInputProps("type")}
        />
      )}
      {needsDn(type) && (
        <TextInput
          label={t("dn")}
          placeholder="cn=developers,ou=groups,dc=example,dc=com"
          data-autofocus
          autoCapitalize="none"
          maxLength={1024}
          {...form.getInputProps("dn")}
        />
      )}
      <TextInput
        label={common("name")}
        description={type === "OIDC" ? t("claimHint") : group === null && t("ldapNameHint")}
        data-autofocus
        autoComplete="off"
        maxLength={groupNameCharsMax}
        {...form.getInputProps("name")}
      />
      {group !== null && type === "OIDC" && <Alert color="yellow">{t("renameWarning")}</Alert>}
    </FormDialog>
  );
}
