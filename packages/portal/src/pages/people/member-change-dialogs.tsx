// Changes a member's role or removes the member, with a warning if that gives up control.

import { Alert } from "@mantine/core";
import type { ApiMember } from "@sampan/registry/schema";
import { type ReactNode, useState } from "react";
import { path, request } from "../../api/client.ts";
import { useProject, useSession } from "../../api/session.ts";
import { ConfirmDialog, FormDialog } from "../../components/dialogs.tsx";
import { useCommonText } from "../../i18n/shared-messages.ts";
import { useLeaveProject } from "../project/leave-project.ts";
import { useText } from "./messages.ts";
import { RoleInput, roleIds, roleOf } from "./roles.tsx";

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

export function ChangeRoleDialog(props: MemberDialogProps): ReactNode {
  const { member, onClose } = props;
  const t = useText();
  const common = useCommonText();
  const { project } = useProject();
  const isOwnAccess = useIsOwnAccess(member);
  const leave = useLeaveProject();
  const [role, setRole] = useState(roleOf(member.role_id));
  const submit = async (): Promise<void> => {
    const body = { role_id: roleIds[role] };
    await request("PUT", path`/projects/${project.name}/members/${member.id}`, { body });
    // A limited guest may not list the members.
    if (isOwnAccess && role === "limitedGuest") await leave();
  };
  return (
    <FormDialog
      title={t("changeRoleOf", { name: member.entity_name })}
      submitLabel={common("save")}
      success={common("saved")}
      submit={submit}
      onClose={onClose}
    >
      <RoleInput value={role} onChange={setRole} />
      {role !== "projectAdmin" && <ControlWarning {...props} />}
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
    await request("DELETE", path`/projects/${project.name}/members/${member.id}`);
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
  const admins = members.filter(({ role_id: id }) => id === roleIds.projectAdmin);
  const isLast = admins.length === 1 && admins[0]?.id === member.id;
  const { isAdmin } = useSession();
  const mayBeOwnGroup =
    !isAdmin && member.entity_type === "g" && member.role_id === roleIds.projectAdmin;
  if (!isLast && !isOwnAccess && !mayBeOwnGroup) return null;
  return (
    <Alert color="yellow" mt="xs">
      {t(isLast ? "lastAdminWarning" : isOwnAccess ? "ownRoleWarning" : "ownGroupWarning")}
    </Alert>
  );
}
