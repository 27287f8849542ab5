// Changes a member's role or removes the member, with a warning if that gives up control.

import { Alert } from "@mantine/core";
import { type ApiMember, builtInRoleIds } from "@sampan/registry/schema";
import { type ReactNode, useState } from "react";
import { useEdit } from "../../api/edits.ts";
import { deleteRecord, saveRecord } from "../../api/records.ts";
import { useRoles } from "../../api/roles.ts";
import { useProject, useSession } from "../../api/session.ts";
import { ConfirmDialog, FormDialog } from "../../components/dialogs.tsx";
import { useCommonText } from "../../i18n/shared-messages.ts";
import { useLeaveProject } from "../project/leave-project.ts";
import { useText } from "./messages.ts";
import { RepositoryLimitField } from "./repository-limit-field.tsx";
import { RoleInput } from "./roles.tsx";

export interface MemberDialogProps {
  readonly member: ApiMember;
  readonly members: readonly ApiMember[];
  readonly onClose: () => void;
}

/** Returns true if the signed-in user's access to the project depends on this membership. */
function useIsOwnAccess(member: ApiMember): boolean {
  const { user, isAdmin } = useSession();
  return !isAdmin && member.entity_type === "u" && member.entity_id === user?.user_id;
}

type Assignment = Pick<ApiMember, "role_id" | "repositories">;

function administers({ role_id, repositories = [] }: Assignment): boolean {
  return role_id === builtInRoleIds.admin && repositories.length === 0;
}

/** Returns a function that checks whether a role and a limit give a permission in the whole project. */
function useGives() {
  const { data: roles = [] } = useRoles();
  return ({ role_id, repositories = [] }: Assignment, permission: string) =>
    repositories.length === 0 &&
    roles.some(({ id, permissions }) => id === role_id && permissions.includes(permission));
}

export function ChangeRoleDialog(props: MemberDialogProps): ReactNode {
  const { member, onClose } = props;
  const t = useText();
  const common = useCommonText();
  const { project } = useProject();
  const isOwnAccess = useIsOwnAccess(member);
  const leave = useLeaveProject();
  const [role, setRole] = useState(member.role_id);
  const [repositories, setRepositories] = useState(member.repositories ?? []);
  const gives = useGives();
  const body = { role_id: role, repositories };
  const edit = useEdit(member, body);
  const submit = async (): Promise<void> => {
    await saveRecord("PUT /projects/:project/members/:member", {
      params: { project: project.name, member: member.id },
      ...edit,
    });
    if (isOwnAccess && !gives(body, "member:list")) await leave();
  };
  return (
    <FormDialog
      title={t("changeRoleOf", { name: member.entity_name })}
      submitLabel={common("save")}
      success={common("saved")}
      submit={submit}
      onClose={onClose}
    >
      <RoleInput value={role} isLimited={repositories.length > 0} onChange={setRole} />
      <RepositoryLimitField value={repositories} onChange={setRepositories} />
      {!administers(body) && <ControlWarning {...props} />}
    </FormDialog>
  );
}

export function RemoveMemberDialog(props: MemberDialogProps): ReactNode {
  const { member, onClose } = props;
  const t = useText();
  const { project } = useProject();
  const isOwnAccess = useIsOwnAccess(member);
  const leave = useLeaveProject();
  const submit = async (): Promise<void> => {
    await deleteRecord("DELETE /projects/:project/members/:member", {
      params: { project: project.name, member: member.id },
      shown: member,
    });
    if (isOwnAccess) await leave();
  };
  return (
    <ConfirmDialog
      title={t("removeMember")}
      submitLabel={t("removeMember")}
      success={t("memberRemoved")}
      submit={submit}
      onClose={onClose}
    >
      {t(member.entity_type === "g" ? "removeGroupWarning" : "removeMemberWarning", {
        name: member.entity_name,
        project: project.name,
      })}
      <ControlWarning {...props} />
    </ConfirmDialog>
  );
}

function ControlWarning({ member, members }: MemberDialogProps): ReactNode {
  const t = useText();
  const isOwnAccess = useIsOwnAccess(member);
  const admins = members.filter(administers);
  const isLast = admins.length === 1 && admins[0]?.id === member.id;
  const { isAdmin } = useSession();
  const gives = useGives();
  const mayBeOwnGroup = !isAdmin && member.entity_type === "g" && gives(member, "member:update");
  if (!isLast && !isOwnAccess && !mayBeOwnGroup) return null;
  return (
    <Alert color="yellow" mt="xs">
      {t(isLast ? "lastAdminWarning" : isOwnAccess ? "ownRoleWarning" : "ownGroupWarning")}
    </Alert>
  );
}
