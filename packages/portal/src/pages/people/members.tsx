// The members of a project.

import { Badge, Button, Group, Menu, Text } from "@mantine/core";
import type { ApiMember } from "@sampan/registry/schema";
import { useQuery } from "@tanstack/react-query";
import { Plus, Users } from "lucide-react";
import { type ReactNode, useState } from "react";
import { send } from "../../api/client.ts";
import { keyOf } from "../../api/queries.ts";
import { useRoles } from "../../api/roles.ts";
import { useProject, useSession } from "../../api/session.ts";
import { type Column, LocalTable } from "../../components/data-table.tsx";
import { useListState } from "../../components/list-state.ts";
import { EmptyState, Loaded } from "../../components/states.tsx";
import { RowMenu, Toolbar } from "../../components/toolbar.tsx";
import { useCommonText } from "../../i18n/shared-messages.ts";
import { AddMemberDialog } from "./add-member-dialog.tsx";
import { ChangeRoleDialog, RemoveMemberDialog } from "./member-change-dialogs.tsx";
import { useText } from "./messages.ts";
import { useRoleText } from "./roles.tsx";

/** The size of the pages that the API returns for `page_size=-1`. */
const largestPage = 1_000;

/** The API filters only by exact name, and a project has at most 2,000 members, so all are read. */
async function loadMembers(project: string, signal: AbortSignal): Promise<ApiMember[]> {
  const members: ApiMember[] = [];
  for (let page = 1; ; page += 1) {
    const rows = await send("GET /projects/:project/members", {
      params: { project },
      query: { page, page_size: -1 },
      signal,
    });
    members.push(...rows);
    if (rows.length < largestPage) return members;
  }
}

export function MembersPage(): ReactNode {
  const t = useText();
  const common = useCommonText();
  const { user } = useSession();
  const { project, can } = useProject();
  const list = useListState();
  const query = useQuery({
    queryKey: [keyOf("GET /projects/:project/members", { project: project.name }), "all"],
    queryFn: ({ signal }) => loadMembers(project.name, signal),
  });
  const [isAdding, setAdding] = useState(false);
  const [changing, setChanging] = useState<ApiMember | null>(null);
  const [removing, setRemoving] = useState<ApiMember | null>(null);
  const members = query.data ?? [];
  const roles = useRoles();
  const textOf = useRoleText();
  const roleOf = ({ role_id: id, role_name: name }: ApiMember) =>
    textOf(roles.data?.find((role) => role.id === id) ?? { id, name, description: "" });
  const search = list.search.trim().toLowerCase();

  const columns: (Column<ApiMember> | false)[] = [
    {
      title: common("name"),
      cell: (member) => (
        <Group gap={6}>
          <Text inherit fw={600} className="wrap-anywhere">
            {member.entity_name}
          </Text>
          {member.entity_type === "g" && <Badge color="blue">{t("group")}</Badge>}
          {member.entity_type === "u" && member.entity_id === user?.user_id && (
            <Badge color="gray">{t("you")}</Badge>
          )}
          {member.sampan_ldap_group_dn && (
            <Text size="xs" c="dimmed" w="100%" className="wrap-anywhere">
              {member.sampan_ldap_group_dn}
            </Text>
          )}
        </Group>
      ),
    },
    {
      title: t("role"),
      cell: (member) => (
        <div className="wrap-anywhere">
          <Text inherit>{roleOf(member).name}</Text>
          {member.repositories && (
            <Text size="xs" c="dimmed">
              {t("limitedTo", { patterns: member.repositories.join(", ") })}
            </Text>
          )}
        </div>
      ),
    },
    {
      title: t("roleAllows"),
      visibleFrom: "md",
      cell: (member) => (
        <Text inherit c="dimmed" className="wrap-anywhere">
          {roleOf(member).description}
        </Text>
      ),
    },
    (can("member:update") || can("member:delete")) && {
      title: common("actions"),
      align: "right",
      cell: (member) => (
        <RowMenu name={member.entity_name}>
          <Menu.Item disabled={!can("member:update")} onClick={() => setChanging(member)}>
            {t("changeRole")}
          </Menu.Item>
          <Menu.Item
            color="red"
            disabled={!can("member:delete")}
            onClick={() => setRemoving(member)}
          >
            {common("remove")}
          </Menu.Item>
        </RowMenu>
      ),
    },
  ];
  return (
    <>
      <Toolbar
        list={list}
        actions={
          can("member:create") && (
            <Button leftSection={<Plus size={16} />} onClick={() => setAdding(true)}>
              {t("addMember")}
            </Button>
          )
        }
      />
      <Loaded query={query}>
        {(all) => (
          <LocalTable
            label={t("members")}
            rows={all.filter((member) => member.entity_name.toLowerCase().includes(search))}
            list={list}
            columns={columns}
            rowKey={(member) => member.id}
            empty={<EmptyState icon={Users} title={t("noMembers")} hint={t("noMembersHint")} />}
          />
        )}
      </Loaded>
      {isAdding && <AddMemberDialog members={members} onClose={() => setAdding(false)} />}
      {changing && (
        <ChangeRoleDialog member={changing} members={members} onClose={() => setChanging(null)} />
      )}
      {removing && (
        <RemoveMemberDialog member={removing} members={members} onClose={() => setRemoving(null)} />
      )}
    </>
  );
}
