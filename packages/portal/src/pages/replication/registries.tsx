// The registry endpoints that replication and proxy cache projects use.

import { Badge, Button, Menu, Text } from "@mantine/core";
import type { ApiRegistry } from "@sampan/registry/schema";
import { Plus, Server } from "lucide-react";
import { type ReactNode, useState } from "react";
import { noSessionRenewal, send } from "../../api/client.ts";
import { useShown } from "../../api/edits.ts";
import { useAction, usePage } from "../../api/queries.ts";
import { deleteRecord } from "../../api/records.ts";
import { useRefresh } from "../../components/clock.ts";
import { type Column, DataTable } from "../../components/data-table.tsx";
import { ConfirmDialog } from "../../components/dialogs.tsx";
import { useListState } from "../../components/list-state.ts";
import { PageHeader } from "../../components/page.tsx";
import { EmptyState } from "../../components/states.tsx";
import { RowMenu, Toolbar } from "../../components/toolbar.tsx";
import { Time } from "../../components/values.tsx";
import { useCommonText } from "../../i18n/shared-messages.ts";
import { providerOf, providers } from "./providers.ts";
import { RegistryDialog } from "./registry-dialog.tsx";
import { useRegistryText } from "./registry-messages.ts";

export function RegistriesPage(): ReactNode {
  const t = useRegistryText();
  const common = useCommonText();
  const list = useListState({ defaultSort: "name" });
  const registries = usePage("GET /registries", {
    query: { ...list.query, name: list.search },
    headers: noSessionRenewal,
  });
  useRefresh(registries);
  const [isCreating, setCreating] = useState(false);
  const columns: Column<ApiRegistry>[] = [
    {
      title: common("name"),
      sort: "name",
      cell: ({ name, description }) => (
        <>
          <Text inherit fw={600} className="wrap-anywhere">
            {name}
          </Text>
          <Text size="xs" c="dimmed" lineClamp={2} className="wrap-anywhere">
            {description}
          </Text>
        </>
      ),
    },
    {
      title: common("status"),
      cell: ({ status }) => (
        <Badge color={status === "healthy" ? "green" : "red"}>{t(status)}</Badge>
      ),
    },
    {
      title: t("provider"),
      sort: "type",
      visibleFrom: "sm",
      cell: ({ type }) => providers[providerOf(type)].name,
    },
    {
      title: t("url"),
      sort: "url",
      visibleFrom: "sm",
      cell: ({ url, insecure }) => (
        <>
          <Text span inherit mr="xs" className="wrap-anywhere">
            {url}
          </Text>
          {insecure && <Badge color="yellow">{t("unverified")}</Badge>}
        </>
      ),
    },
    {
      title: t("user"),
      visibleFrom: "md",
      cell: ({ credential }) =>
        credential.access_key ?? (
          <Text span inherit c="dimmed">
            {t("anonymous")}
          </Text>
        ),
    },
    {
      title: common("created"),
      sort: "creation_time",
      visibleFrom: "lg",
      cell: (registry) => <Time value={registry.creation_time} />,
    },
    {
      title: common("actions"),
      align: "right",
      cell: (registry) => <RegistryMenu registry={registry} />,
    },
  ];
  return (
    <>
      <PageHeader
        title={t("registries")}
        description={t("registriesHint")}
        actions={
          <Button leftSection={<Plus size={16} />} onClick={() => setCreating(true)}>
            {t("newRegistry")}
          </Button>
        }
      />
      <Toolbar list={list} />
      <DataTable
        label={t("registries")}
        query={registries}
        list={list}
        columns={columns}
        rowKey={({ id }) => id}
        empty={<EmptyState icon={Server} title={t("noRegistries")} hint={t("noRegistriesHint")} />}
      />
      {isCreating && <RegistryDialog onClose={() => setCreating(false)} />}
    </>
  );
}

function RegistryMenu({ registry }: { readonly registry: ApiRegistry }): ReactNode {
  const t = useRegistryText();
  const common = useCommonText();
  const { id, name } = registry;
  const [dialog, setDialog] = useState<"edit" | "delete" | null>(null);
  const close = (): void => setDialog(null);
  const shown = useShown(registry, dialog === "delete");
  const test = useAction(() => send("POST /registries/ping", { body: { id } }), {
    success: t("testPassed"),
  });
  return (
    <>
      <RowMenu name={name}>
        <Menu.Item onClick={() => test.mutate()}>{t("test")}</Menu.Item>
        <Menu.Item onClick={() => setDialog("edit")}>{common("edit")}</Menu.Item>
        <Menu.Item color="red" onClick={() => setDialog("delete")}>
          {common("delete")}
        </Menu.Item>
      </RowMenu>
      {dialog === "edit" && <RegistryDialog registry={registry} onClose={close} />}
      {dialog === "delete" && (
        <ConfirmDialog
          title={t("deleteRegistry", { name })}
          submitLabel={common("delete")}
          success={t("deleted", { name })}
          submit={() =>
            deleteRecord("DELETE /registries/:registry", { params: { registry: id }, shown })
          }
          onClose={close}
        >
          {t("deleteWarning", { url: registry.url })}
        </ConfirmDialog>
      )}
    </>
  );
}
