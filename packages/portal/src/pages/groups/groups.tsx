// The user groups of the login provider, for system administrators.

import { Badge, Button, Menu, Text } from "@mantine/core";
import type { ApiGroup } from "@sampan/registry/schema";
import { Plus, UsersRound } from "lucide-react";
import { type ReactNode, useState } from "react";
import { usePage } from "../../api/queries.ts";
import { deleteRecord } from "../../api/records.ts";
import { type Column, DataTable } from "../../components/data-table.tsx";
import { ConfirmDialog } from "../../components/dialogs.tsx";
import { useListState } from "../../components/list-state.ts";
import { PageHeader } from "../../components/page.tsx";
import { EmptyState } from "../../components/states.tsx";
import { RowMenu, Toolbar } from "../../components/toolbar.tsx";
import { useCommonText } from "../../i18n/shared-messages.ts";
import { GroupDialog, groupNameCharsMax, groupTypes } from "./group-dialog.tsx";
import { useText } from "./messages.ts";

type Action =
  { readonly kind: "create" } | { readonly kind: "rename" | "delete"; readonly group: ApiGroup };

export function GroupsPage(): ReactNode {
  const t = useText();
  const common = useCommonText();
  const list = useListState();
  const groups = usePage("GET /usergroups", {
    query: { ...list.query, group_name: list.search.trim().slice(0, groupNameCharsMax) },
  });
  const [action, setAction] = useState<Action | null>(null);
  const close = (): void => setAction(null);
  const columns: Column<ApiGroup>[] = [
    {
      title: common("name"),
      cell: ({ group_name: name, ldap_group_dn: dn }) => (
        <div className="wrap-anywhere">
          <Text inherit fw={600}>
            {name}
          </Text>
          <Text size="xs" c="dimmed">
            {dn}
          </Text>
        </div>
      ),
    },
    {
      title: t("provider"),
      cell: (group) => (
        <Badge color="gray">{group.group_type === groupTypes.LDAP ? "LDAP" : "OIDC"}</Badge>
      ),
    },
    {
      title: common("actions"),
      align: "right",
      cell: (group) => (
        <RowMenu name={group.group_name}>
          <Menu.Item onClick={() => setAction({ kind: "rename", group })}>{t("rename")}</Menu.Item>
          <Menu.Item color="red" onClick={() => setAction({ kind: "delete", group })}>
            {common("delete")}
          </Menu.Item>
        </RowMenu>
      ),
    },
  ];
  return (
    <>
      <PageHeader
        title={t("groups")}
        description={t("groupsHint")}
        actions={
          <Button leftSection={<Plus size={16} />} onClick={() => setAction({ kind: "create" })}>
            {t("newGroup")}
          </Button>
        }
      />
      <Toolbar list={list} />
      <DataTable
        label={t("groups")}
        query={groups}
        list={list}
        columns={columns}
        rowKey={(group) => group.id}
        empty={<EmptyState icon={UsersRound} title={t("noGroups")} hint={t("noGroupsHint")} />}
      />
      {action?.kind === "create" && <GroupDialog group={null} onClose={close} />}
      {action?.kind === "rename" && <GroupDialog group={action.group} onClose={close} />}
      {action?.kind === "delete" && (
        <ConfirmDialog
          title={t("deleteGroup")}
          submitLabel={t("deleteGroup")}
          success={t("groupDeleted")}
          submit={() =>
            deleteRecord("DELETE /usergroups/:group", {
              params: { group: action.group.id },
              shown: action.group,
            })
          }
          onClose={close}
        >
          {t("deleteGroupWarning", { name: action.group.group_name })}
        </ConfirmDialog>
      )}
    </>
  );
}
