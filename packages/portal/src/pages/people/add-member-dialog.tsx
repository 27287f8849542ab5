// Finds a user or a group and adds it to the project with a role.

import { Autocomplete, SegmentedControl } from "@mantine/core";
import { useForm } from "@mantine/form";
import { useDebouncedValue } from "@mantine/hooks";
import { type ApiMember, builtInRoleIds } from "@sampan/registry/schema";
import { type ReactNode, useState } from "react";
import { send } from "../../api/client.ts";
import { usePage } from "../../api/queries.ts";
import { useProject, useSession } from "../../api/session.ts";
import { FormDialog } from "../../components/dialogs.tsx";
import { useCommonText } from "../../i18n/shared-messages.ts";
import { groupTypes } from "../groups/group-dialog.tsx";
import { useText } from "./messages.ts";
import { RepositoryLimitField } from "./repository-limit-field.tsx";
import { RoleInput } from "./roles.tsx";

export interface AddMemberDialogProps {
  readonly members: readonly ApiMember[];
  readonly onClose: () => void;
}

export function AddMemberDialog({ members, onClose }: AddMemberDialogProps): ReactNode {
  const t = useText();
  const common = useCommonText();
  const { project } = useProject();
  const { auth_mode: mode } = useSession().info;
  const [kind, setKind] = useState("u");
  const isGroup = kind === "g";
  const taken = new Set(
    members.filter((member) => member.entity_type === kind).map((member) => member.entity_name),
  );
  const form = useForm<{ username: string; role: number; repositories: string[] }>({
    initialValues: { username: "", role: builtInRoleIds.developer, repositories: [] },
    validate: {
      username: (name) => {
        if (name.trim() === "") return common("required");
        return !isGroup && taken.has(name.trim()) ? t("alreadyMember") : null;
      },
    },
  });
  const username = form.values.username.trim();
  const [search] = useDebouncedValue(username, 200);
  const found = usePage("GET /users/search", {
    query: { username: search, page_size: 50 },
    enabled: !isGroup && search !== "",
  });
  const groups = usePage("GET /usergroups/search", {
    query: { groupname: search.slice(0, 255), page_size: 50 },
    enabled: isGroup && search !== "",
  });
  const groupType = mode === "ldap_auth" ? groupTypes.LDAP : groupTypes.OIDC;
  const groupNames = groups.data?.rows
    .filter((group) => group.group_type === groupType)
    .map((group) => group.group_name);
  const names = [...new Set(isGroup ? groupNames : found.data?.rows.map((user) => user.username))];
  // Once the name is complete, the suggestions would only cover the roles.
  const isComplete = names.length === 1 && names[0] === username;
  const member = isGroup
    ? { member_group: { group_name: username } }
    : { member_user: { username } };
  const { role, repositories } = form.values;
  const body = { role_id: role, repositories, ...member };
  return (
    <FormDialog
      title={t("addMember")}
      submitLabel={common("add")}
      success={t("memberAdded")}
      validate={() => !form.validate().hasErrors}
      submit={() =>
        send("POST /projects/:project/members", { params: { project: project.name }, body })
      }
      onClose={onClose}
    >
      {mode !== "db_auth" && (
        <SegmentedControl
          aria-label={t("memberKind")}
          data={[
            { value: "u", label: t("user") },
            { value: "g", label: t("group") },
          ]}
          value={kind}
          onChange={setKind}
        />
      )}
      <Autocomplete
        label={t(isGroup ? (mode === "ldap_auth" ? "groupNameOrDn" : "groupName") : "username")}
        placeholder={t(isGroup ? "searchGroups" : "searchUsers")}
        data-autofocus
        autoCapitalize="none"
        maxLength={isGroup ? 1024 : 255}
        limit={6}
        data={isComplete ? [] : names.filter((name) => !taken.has(name))}
        {...form.getInputProps("username")}
      />
      <RoleInput
        value={role}
        isLimited={repositories.length > 0}
        onChange={(id) => form.setFieldValue("role", id)}
      />
      <RepositoryLimitField
        value={repositories}
        onChange={(patterns) => form.setFieldValue("repositories", patterns)}
      />
    </FormDialog>
  );
}
