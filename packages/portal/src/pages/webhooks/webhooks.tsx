// The webhooks of a project or of the system.

import { Anchor, Button, Menu, Switch, Text } from "@mantine/core";
import type { ApiWebhookPolicy } from "@sampan/registry/schema";
import { Plus, Webhook } from "lucide-react";
import { type ReactNode, useState } from "react";
import { Link, Outlet } from "react-router";
import { useAction, usePage } from "../../api/queries.ts";
import { deleteRecord, switchRecord } from "../../api/records.ts";
import { type Column, DataTable } from "../../components/data-table.tsx";
import { ConfirmDialog } from "../../components/dialogs.tsx";
import { useListState } from "../../components/list-state.ts";
import { PageHeader, Section } from "../../components/page.tsx";
import { EmptyState } from "../../components/states.tsx";
import { RowMenu } from "../../components/toolbar.tsx";
import { useCommonText } from "../../i18n/shared-messages.ts";
import { useText } from "./messages.ts";
import { hostOf } from "./target-form.ts";
import { WebhookDialog } from "./webhook-dialog.tsx";
import { DeliveryState, EventBadges, useWebhookScope } from "./webhook-parts.tsx";

export function SystemWebhooksLayout(): ReactNode {
  const t = useText();
  return (
    <>
      <PageHeader title={t("systemWebhooks")} />
      <Outlet />
    </>
  );
}

export function WebhooksPage(): ReactNode {
  const t = useText();
  const common = useCommonText();
  const { route, params, can, isSystem } = useWebhookScope();
  const list = useListState({ defaultSort: "name" });
  const webhooks = usePage(`GET ${route}/webhook/policies`, {
    params,
    query: list.query,
    pollWhile: ({ rows }) => rows.some(({ targets }) => targets.some(({ backlog }) => backlog > 0)),
  });
  const [editing, setEditing] = useState<Partial<ApiWebhookPolicy> | null>(null);
  const [deleting, setDeleting] = useState<ApiWebhookPolicy | null>(null);
  const toggle = useAction(
    (row: ApiWebhookPolicy) =>
      switchRecord(
        `PUT ${route}/webhook/policies/:policy`,
        { params: { ...params, policy: row.id }, shown: row },
        { isOn: !row.enabled, fields: { enabled: !row.enabled } },
      ),
    { success: common("saved") },
  );
  const canUpdate = can("notification-policy:update");
  const canDelete = can("notification-policy:delete");
  const columns: (Column<ApiWebhookPolicy> | false)[] = [
    {
      title: common("name"),
      sort: "name",
      cell: ({ id, name, targets }) => (
        <div className="wrap-anywhere">
          {can("notification-policy:read") ? (
            <Anchor component={Link} to={String(id)} fw={600}>
              {name}
            </Anchor>
          ) : (
            <Text inherit fw={600}>
              {name}
            </Text>
          )}
          <Text size="xs" c="dimmed">
            {targets.map(({ address }) => hostOf(address)).join(", ")}
          </Text>
        </div>
      ),
    },
    {
      title: t("events"),
      visibleFrom: "md",
      cell: (row) => <EventBadges types={row.event_types} />,
    },
    { title: t("state"), cell: (row) => <DeliveryState targets={row.targets} /> },
    {
      title: common("enabled"),
      width: 80,
      cell: (row) => (
        <Switch
          aria-label={`${common("enabled")}: ${row.name}`}
          checked={row.enabled}
          disabled={!canUpdate}
          onChange={() => toggle.mutate(row)}
        />
      ),
    },
    (canUpdate || canDelete) && {
      title: common("actions"),
      align: "right",
      width: 80,
      cell: (row) => (
        <RowMenu name={row.name}>
          {canUpdate && <Menu.Item onClick={() => setEditing(row)}>{common("edit")}</Menu.Item>}
          {canDelete && (
            <Menu.Item color="red" onClick={() => setDeleting(row)}>
              {common("delete")}
            </Menu.Item>
          )}
        </RowMenu>
      ),
    },
  ];
  const add = can("notification-policy:create") && (
    <Button leftSection={<Plus size={16} />} onClick={() => setEditing({})}>
      {t("addWebhook")}
    </Button>
  );
  return (
    <Section
      bare
      title={t("webhooks")}
      description={t(isSystem ? "systemHint" : "webhooksHint")}
      actions={add}
    >
      <DataTable
        label={t("webhooks")}
        query={webhooks}
        list={list}
        columns={columns}
        rowKey={({ id }) => id}
        empty={<EmptyState icon={Webhook} title={t("noWebhooks")} hint={t("noWebhooksHint")} />}
      />
      {editing && <WebhookDialog webhook={editing} onClose={() => setEditing(null)} />}
      {deleting && (
        <ConfirmDialog
          title={t("deleteWebhook")}
          submitLabel={t("deleteWebhook")}
          submit={() =>
            deleteRecord(`DELETE ${route}/webhook/policies/:policy`, {
              params: { ...params, policy: deleting.id },
              shown: deleting,
            })
          }
          onClose={() => setDeleting(null)}
        >
          {t("deleteWarning", { name: deleting.name })}
        </ConfirmDialog>
      )}
    </Section>
  );
}
