// The list of all users, for system administrators.

import { Badge, Button, Group, Menu, Text } from "@mantine/core";
import type { ApiUser } from "@sampan/registry/schema";
import { Plus, Users } from "lucide-react";
import { type ReactNode, useState } from "react";
import { usePage } from "../../api/queries.ts";
import { useSession } from "../../api/session.ts";
import { type Column, DataTable } from "../../components/data-table.tsx";
import { contains, useListState } from "../../components/list-state.ts";
import { PageHeader } from "../../components/page.tsx";
import { EmptyState } from "../../components/states.tsx";
import { RowMenu, Toolbar } from "../../components/toolbar.tsx";
import { Time } from "../../components/values.tsx";
import { useCommonText } from "../../i18n/shared-messages.ts";
import { useFactorText } from "../account/second-factor-messages.ts";
import { LdapImportButton } from "../groups/ldap-import.tsx";
import { useText } from "./messages.ts";
import { ResetFactorDialog } from "./reset-factor-dialog.tsx";
import { ResetPasswordDialog } from "./reset-password-dialog.tsx";
import { type UserChange, UserChangeDialog } from "./user-change-dialog.tsx";
import { UserDialog } from "./user-dialog.tsx";
import { UserTokensDialog } from "./user-tokens-dialog.tsx";

/** This user cannot be deleted or demoted, and is the caller if authentication is off. */
const initialAdminId = 1;

type UserAction = "edit" | "password" | "factor" | "tokens" | UserChange;

/** The login provider owns such a user's profile and password. */
function isExternal({ auth_source: source = "local" }: ApiUser): boolean {
  return source !== "local";
}

export function UsersPage(): ReactNode {
  const t = useText();
  const common = useCommonText();
  const factor = useFactorText();
  const ownId = useSession().user?.user_id ?? initialAdminId;
  const list = useListState({ defaultSort: "username" });
  const users = usePage("GET /users", {
    query: { ...list.query, q: contains("username_or_email", list.search) },
  });
  const [isCreating, setCreating] = useState(false);
  const [open, setOpen] = useState<{ action: UserAction; user: ApiUser } | null>(null);

  const columns: Column<ApiUser>[] = [
    {
      title: t("username"),
      sort: "username",
      cell: (user) => (
        <div className="wrap-anywhere">
          <Group gap={6}>
            <Text inherit fw={600}>
              {user.username}
            </Text>
            {(user.sysadmin_flag || user.admin_role_in_auth) && (
              <Badge color="blue">{t("administrator")}</Badge>
            )}
            {isExternal(user) && <Badge color="gray">{user.auth_source?.toUpperCase()}</Badge>}
            {user.second_factor && <Badge color="green">{factor("title")}</Badge>}
            {user.user_id === ownId && <Badge color="gray">{t("you")}</Badge>}
          </Group>
          <Text size="xs" c="dimmed">
            {[user.realname, user.comment].filter(Boolean).join(" · ")}
          </Text>
        </div>
      ),
    },
    {
      title: t("email"),
      sort: "email",
      visibleFrom: "sm",
      cell: (user) => <span className="wrap-anywhere">{user.email}</span>,
    },
    {
      title: common("status"),
      sort: "disabled",
      cell: ({ disabled }) => (
        <Badge color={disabled ? "gray" : "green"}>
          {disabled ? common("disabled") : t("active")}
        </Badge>
      ),
    },
    {
      title: common("created"),
      sort: "creation_time",
      visibleFrom: "md",
      cell: (user) => <Time value={user.creation_time} />,
    },
    {
      title: common("actions"),
      align: "right",
      cell: (user) => (
        <UserMenu
          user={user}
          isSelf={user.user_id === ownId}
          onChoose={(action) => setOpen({ action, user })}
        />
      ),
    },
  ];
  return (
    <>
      <PageHeader
        title={t("users")}
        description={t("usersHint")}
        actions={
          <>
            <LdapImportButton />
            <Button leftSection={<Plus size={16} />} onClick={() => setCreating(true)}>
              {t("newUser")}
            </Button>
          </>
        }
      />
      <Toolbar list={list} placeholder={t("filterUsers")} />
      <DataTable
        label={t("users")}
        query={users}
        list={list}
        columns={columns}
        rowKey={(user) => user.user_id}
        empty={<EmptyState icon={Users} title={t("noUsers")} />}
      />
      {isCreating && <UserDialog user={null} onClose={() => setCreating(false)} />}
      {open && <ActionDialog {...open} onClose={() => setOpen(null)} />}
    </>
  );
}

interface UserMenuProps {
  readonly user: ApiUser;
  readonly isSelf: boolean;
  readonly onChoose: (action: UserAction) => void;
}

function UserMenu({ user, isSelf, onChoose }: UserMenuProps): ReactNode {
  const t = useText();
  const common = useCommonText();
  const factor = useFactorText();
  const isProtected = isSelf || user.user_id === initialAdminId;
  const adminChange = user.sysadmin_flag ? "revokeAdmin" : "grantAdmin";
  return (
    <RowMenu name={user.username}>
      {!isExternal(user) && (
        <Menu.Item onClick={() => onChoose("edit")}>{common("edit")}</Menu.Item>
      )}
      {!isSelf && !isExternal(user) && (
        <Menu.Item onClick={() => onChoose("password")}>{t("resetPassword")}</Menu.Item>
      )}
      {!isSelf && user.second_factor && (
        <Menu.Item onClick={() => onChoose("factor")}>{factor("reset")}</Menu.Item>
      )}
      <Menu.Item onClick={() => onChoose("tokens")}>{t("tokens")}</Menu.Item>
      {!isProtected && (
        <Menu.Item onClick={() => onChoose(adminChange)}>{t(adminChange)}</Menu.Item>
      )}
      {!isSelf && (
        <Menu.Item onClick={() => onChoose(user.disabled ? "enableUser" : "disableUser")}>
          {t(user.disabled ? "enable" : "disable")}
        </Menu.Item>
      )}
      {!isProtected && (
        <Menu.Item color="red" onClick={() => onChoose("deleteUser")}>
          {common("delete")}
        </Menu.Item>
      )}
    </RowMenu>
  );
}

interface ActionDialogProps {
  readonly action: UserAction;
  readonly user: ApiUser;
  readonly onClose: () => void;
}

function ActionDialog({ action, ...props }: ActionDialogProps): ReactNode {
  if (action === "edit") return <UserDialog {...props} />;
  if (action === "password") return <ResetPasswordDialog {...props} />;
  if (action === "factor") return <ResetFactorDialog {...props} />;
  if (action === "tokens") return <UserTokensDialog {...props} />;
  return <UserChangeDialog change={action} {...props} />;
}
