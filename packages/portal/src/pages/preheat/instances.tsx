// The preheat instances: the built-in P2P network, and those that administrators have added.

import { Badge, Button, Group, Menu, Text } from "@mantine/core";
import { type ApiPreheatInstance, builtInPreheatVendor } from "@sampan/registry/schema";
import { Plus } from "lucide-react";
import { type ReactNode, useState } from "react";
import { send } from "../../api/client.ts";
import { useAction, usePage } from "../../api/queries.ts";
import { deleteRecord } from "../../api/records.ts";
import { type Column, DataTable } from "../../components/data-table.tsx";
import { ConfirmDialog } from "../../components/dialogs.tsx";
import { PageHeader } from "../../components/page.tsx";
import { RowMenu } from "../../components/toolbar.tsx";
import { useCommonText } from "../../i18n/shared-messages.ts";
import { InstanceDialog } from "./instance-dialog.tsx";
import { useText } from "./messages.ts";

const isBuiltIn = ({ vendor }: ApiPreheatInstance): boolean => vendor === builtInPreheatVendor;

export function PreheatInstancesPage(): ReactNode {
  const t = useText();
  const common = useCommonText();
  const instances = usePage("GET /p2p/preheat/instances", { query: { page_size: -1 } });
  const [edited, edit] = useState<Partial<ApiPreheatInstance> | null>(null);
  const [doomed, askToDelete] = useState<ApiPreheatInstance | null>(null);
  const ping = useAction(
    (id: number) => send("POST /p2p/preheat/instances/ping", { body: { id } }),
    { success: t("healthy") },
  );
  const columns: Column<ApiPreheatInstance>[] = [
    {
      title: common("name"),
      cell: (row) => (
        <Group gap="xs">
          <Text size="sm" fw={600} className="wrap-anywhere">
            {row.name}
          </Text>
          {row.default && <Badge color="blue">{t("default")}</Badge>}
        </Group>
      ),
    },
    {
      title: t("vendor"),
      visibleFrom: "md",
      cell: (row) => (isBuiltIn(row) ? "Sampan" : row.vendor === "kraken" ? "Kraken" : "Dragonfly"),
    },
    {
      title: t("endpoint"),
      visibleFrom: "sm",
      cell: (row) => (
        <span className="wrap-anywhere">{isBuiltIn(row) ? t("builtIn") : row.endpoint}</span>
      ),
    },
    {
      title: common("status"),
      cell: (row) =>
        row.enabled ? (
          <Badge color="green">{common("enabled")}</Badge>
        ) : (
          <Badge color="gray">{isBuiltIn(row) ? t("noSupernode") : common("disabled")}</Badge>
        ),
    },
    {
      title: common("actions"),
      align: "right",
      cell: (row) =>
        !isBuiltIn(row) && (
          <RowMenu name={row.name}>
            <Menu.Item onClick={() => ping.mutate(row.id)}>{t("ping")}</Menu.Item>
            <Menu.Item onClick={() => edit(row)}>{common("edit")}</Menu.Item>
            <Menu.Item color="red" onClick={() => askToDelete(row)}>
              {common("delete")}
            </Menu.Item>
          </RowMenu>
        ),
    },
  ];
  const add = (
    <Button leftSection={<Plus size={16} />} onClick={() => edit({})}>
      {t("addInstance")}
    </Button>
  );
  return (
    <>
      <PageHeader title={t("instances")} description={t("instancesHint")} actions={add} />
      <DataTable
        label={t("instances")}
        query={instances}
        columns={columns}
        rowKey={(row) => row.id}
        empty={null}
      />
      {edited && <InstanceDialog instance={edited} onClose={() => edit(null)} />}
      {doomed !== null && (
        <ConfirmDialog
          title={t("deleteInstance")}
          submitLabel={t("deleteInstance")}
          submit={() =>
            deleteRecord("DELETE /p2p/preheat/instances/:instance", {
              params: { instance: doomed.name },
              shown: doomed,
            })
          }
          onClose={() => askToDelete(null)}
        >
          {t("deleteInstanceWarning", { name: doomed.name })}
        </ConfirmDialog>
      )}
    </>
  );
}
