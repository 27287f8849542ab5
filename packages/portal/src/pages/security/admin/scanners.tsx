// Lists the scanners with their health, chooses the default and deletes external ones.

import { Badge, Button, Group, Loader, Menu, Text } from "@mantine/core";
import type { ApiScanner } from "@sampan/registry/schema";
import { useQuery } from "@tanstack/react-query";
import { Plus } from "lucide-react";
import { type ReactNode, useState } from "react";
import { noSessionRenewal, send } from "../../../api/client.ts";
import { useAction, usePage } from "../../../api/queries.ts";
import { deleteRecord, ifUnchanged } from "../../../api/records.ts";
import { type Column, DataTable } from "../../../components/data-table.tsx";
import { ConfirmDialog } from "../../../components/dialogs.tsx";
import { useListState } from "../../../components/list-state.ts";
import { Section } from "../../../components/page.tsx";
import { RowMenu } from "../../../components/toolbar.tsx";
import { useCommonText } from "../../../i18n/shared-messages.ts";
import { useAdminText } from "../admin-messages.ts";
import { ScannerDialog } from "./scanner-dialog.tsx";

function isBuiltIn({ url }: ApiScanner): boolean {
  return url === "sampan://built-in";
}

export function ScannersPage(): ReactNode {
  const t = useAdminText();
  const common = useCommonText();
  const list = useListState();
  const scanners = usePage("GET /scanners", { query: list.query });
  const [editing, setEditing] = useState<ApiScanner | "new" | null>(null);
  const [deleting, setDeleting] = useState<ApiScanner | null>(null);
  const makeDefault = useAction(
    (shown: ApiScanner) => {
      const params = { scanner: shown.uuid };
      return ifUnchanged("GET /scanners/:scanner", { params, shown }, (headers) =>
        send("PATCH /scanners/:scanner", { params, body: { is_default: true }, headers }),
      );
    },
    { success: common("saved") },
  );
  const columns: Column<ApiScanner>[] = [
    {
      title: common("name"),
      sort: "name",
      cell: (row) => (
        <>
          <Group gap="xs">
            <Text inherit fw={500}>
              {row.name}
            </Text>
            {row.is_default && <Badge color="blue">{t("default")}</Badge>}
          </Group>
          <Text size="xs" c="dimmed" className="wrap-anywhere">
            {row.description}
          </Text>
        </>
      ),
    },
    {
      title: t("address"),
      visibleFrom: "sm",
      cell: (row) => (isBuiltIn(row) ? t("builtIn") : row.url),
    },
    { title: common("status"), cell: (row) => <Health scanner={row} /> },
    {
      title: common("actions"),
      align: "right",
      cell: (row) =>
        !(isBuiltIn(row) && row.is_default) && (
          <RowMenu name={row.name}>
            {!row.is_default && !row.disabled && (
              <Menu.Item onClick={() => makeDefault.mutate(row)}>{t("makeDefault")}</Menu.Item>
            )}
            {!isBuiltIn(row) && (
              <>
                <Menu.Item onClick={() => setEditing(row)}>{common("edit")}</Menu.Item>
                <Menu.Item c="red" onClick={() => setDeleting(row)}>
                  {common("delete")}
                </Menu.Item>
              </>
            )}
          </RowMenu>
        ),
    },
  ];
  return (
    <Section
      bare
      title={t("scanners")}
      description={t("scannersHint")}
      actions={
        <Button leftSection={<Plus size={16} />} onClick={() => setEditing("new")}>
          {t("addScanner")}
        </Button>
      }
    >
      <DataTable
        label={t("scanners")}
        query={scanners}
        list={list}
        columns={columns}
        rowKey={(row) => row.uuid}
        empty={null}
      />
      {editing && (
        <ScannerDialog
          scanner={editing === "new" ? undefined : editing}
          onClose={() => setEditing(null)}
        />
      )}
      {deleting && (
        <ConfirmDialog
          title={t("deleteScanner")}
          submitLabel={common("delete")}
          submit={() =>
            deleteRecord("DELETE /scanners/:scanner", {
              params: { scanner: deleting.uuid },
              shown: deleting,
            })
          }
          onClose={() => setDeleting(null)}
        >
          {t("deleteScannerHint", { name: deleting.name })}
        </ConfirmDialog>
      )}
    </Section>
  );
}

/** The list omits the health of external scanners, because it would wait for each adapter. */
const healthPollMs = 30_000;

function Health({ scanner }: { scanner: ApiScanner }): ReactNode {
  const t = useAdminText();
  const common = useCommonText();
  const { uuid, disabled, update_time: updated } = scanner;
  const checked = useQuery({
    queryKey: ["scanner-health", uuid, updated],
    queryFn: ({ signal }) =>
      send("GET /scanners/:scanner", {
        params: { scanner: uuid },
        headers: noSessionRenewal,
        signal,
      }),
    // "static" skips the reload after an action, which would ask for a scanner that was just deleted.
    staleTime: "static",
    refetchInterval: healthPollMs,
    gcTime: 0,
    enabled: !disabled,
  });
  if (disabled) return <Badge color="gray">{common("disabled")}</Badge>;
  if (checked.isPending) return <Loader size="xs" role="status" aria-label={common("loading")} />;
  if (checked.isError) return <Badge color="gray">{common("Unknown")}</Badge>;
  if (checked.data.health !== "healthy") return <Badge color="red">{t("unhealthy")}</Badge>;
  return (
    <Group gap="xs">
      <Badge color="green">{t("healthy")}</Badge>
      <Text size="xs" c="dimmed">
        {checked.data.adapter} {checked.data.version}
      </Text>
    </Group>
  );
}
