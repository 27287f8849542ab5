// The built-in and custom roles, for system administrators.

import { Badge, Button, Group, Menu, Text } from "@mantine/core";
import { type ApiRole, builtInRoleIds } from "@sampan/registry/schema";
import { Plus } from "lucide-react";
import { type ReactNode, useState } from "react";
import { deleteRecord } from "../../api/records.ts";
import { useRoles } from "../../api/roles.ts";
import { type Column, LocalTable } from "../../components/data-table.tsx";
import { ConfirmDialog } from "../../components/dialogs.tsx";
import { PageHeader } from "../../components/page.tsx";
import { Loaded } from "../../components/states.tsx";
import { RowMenu } from "../../components/toolbar.tsx";
import { useCommonText } from "../../i18n/shared-messages.ts";
import { useRoleText } from "../people/roles.tsx";
import { useText } from "./messages.ts";
import { RoleDialog } from "./role-dialog.tsx";

export function RolesPage(): ReactNode {
  const t = useText();
  const common = useCommonText();
  const textOf = useRoleText();
  const roles = useRoles();
  const guest = roles.data?.find(({ id }) => id === builtInRoleIds.guest);
  const [action, setAction] = useState<{
    kind: "create" | "edit" | "delete";
    role: ApiRole;
  } | null>(null);
  const close = (): void => setAction(null);
  const columns: Column<ApiRole>[] = [
    {
      title: common("name"),
      cell: (role) => (
        <div className="wrap-anywhere">
          <Group gap={6}>
            <Text inherit fw={600}>
              {textOf(role).name}
            </Text>
            {role.built_in && <Badge color="gray">{t("builtIn")}</Badge>}
          </Group>
          <Text size="xs" c="dimmed">
            {textOf(role).description}
          </Text>
        </div>
      ),
    },
    { title: t("permissions"), visibleFrom: "sm", cell: (role) => role.permissions.length },
    {
      title: common("actions"),
      align: "right",
      cell: (role) => (
        <RowMenu name={textOf(role).name}>
          <Menu.Item onClick={() => setAction({ kind: "create", role })}>
            {t("duplicate")}
          </Menu.Item>
          {!role.built_in && (
            <>
              <Menu.Item onClick={() => setAction({ kind: "edit", role })}>
                {common("edit")}
              </Menu.Item>
              <Menu.Item color="red" onClick={() => setAction({ kind: "delete", role })}>
                {common("delete")}
              </Menu.Item>
            </>
          )}
        </RowMenu>
      ),
    },
  ];
  return (
    <>
      <PageHeader
        title={t("roles")}
        description={t("rolesHint")}
        actions={
          guest && (
            <Button
              leftSection={<Plus size={16} />}
              onClick={() => setAction({ kind: "create", role: guest })}
            >
              {t("newRole")}
            </Button>
          )
        }
      />
      <Loaded query={roles}>
        {(rows) => (
          <LocalTable
            label={t("roles")}
            rows={rows}
            columns={columns}
            rowKey={({ id }) => id}
            empty={null}
          />
        )}
      </Loaded>
      {action && action.kind !== "delete" && (
        <RoleDialog
          roles={roles.data ?? []}
          role={action.role}
          isNew={action.kind === "create"}
          onClose={close}
        />
      )}
      {action?.kind === "delete" && (
        <ConfirmDialog
          title={t("deleteRole")}
          submitLabel={t("deleteRole")}
          success={t("roleDeleted")}
          submit={() =>
            deleteRecord("DELETE /roles/:role", {
              params: { role: action.role.id },
              shown: action.role,
            })
          }
          onClose={close}
        >
          {t("deleteRoleWarning", { name: action.role.name })}
        </ConfirmDialog>
      )}
    </>
  );
}
