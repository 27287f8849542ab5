// The storage quota and usage of every project, and the default for new projects.

import { Anchor, Button, Group, Progress, Text } from "@mantine/core";
import type { ApiQuota } from "@sampan/registry/schema";
import { Gauge } from "lucide-react";
import { type ReactNode, useState } from "react";
import { Link } from "react-router";
import { saveConfiguration } from "../../api/configuration.ts";
import { useShown } from "../../api/edits.ts";
import { useJson, usePage } from "../../api/queries.ts";
import { DataTable } from "../../components/data-table.tsx";
import { useListState } from "../../components/list-state.ts";
import { PageHeader } from "../../components/page.tsx";
import { ProjectQuotaDialog, QuotaDialog } from "../../components/quota-dialog.tsx";
import { EmptyState } from "../../components/states.tsx";
import { Toolbar } from "../../components/toolbar.tsx";
import { usageColor } from "../../components/usage-color.ts";
import { useFormats } from "../../components/values.tsx";
import { useCommonText } from "../../i18n/shared-messages.ts";
import { projectLink } from "../../links.ts";
import { useText } from "./messages.ts";

export function QuotasPage(): ReactNode {
  const t = useText();
  const common = useCommonText();
  const { bytes } = useFormats();
  const list = useListState({ defaultSort: "-used.storage" });
  const quotas = usePage("GET /quotas", {
    query: { ...list.query, name: list.search.trim() },
  });
  const defaultLimit = useJson("GET /configurations").data?.["storage_per_project"]?.value;
  const [editing, setEditing] = useState<ApiQuota | "default" | null>(null);
  const onClose = (): void => setEditing(null);
  const shown = useShown(
    { storage_per_project: { value: Number(defaultLimit) } },
    editing === "default",
  );
  const limit = (value: number): string => (value < 0 ? common("unlimited") : bytes(value));
  return (
    <>
      <PageHeader title={t("quotas")} description={t("quotasDescription")} />
      <Toolbar
        list={list}
        actions={
          typeof defaultLimit === "number" && (
            <>
              <Text size="sm" c="dimmed">
                {t("defaultIs", { limit: limit(defaultLimit) })}
              </Text>
              <Button variant="default" onClick={() => setEditing("default")}>
                {t("editDefault")}
              </Button>
            </>
          )
        }
      />
      <DataTable
        label={t("quotas")}
        query={quotas}
        list={list}
        rowKey={(quota) => quota.id}
        empty={<EmptyState icon={Gauge} title={t("noProjects")} hint={t("noProjectsHint")} />}
        columns={[
          {
            title: t("project"),
            sort: "name",
            cell: ({ ref }) => (
              <Anchor component={Link} to={projectLink(ref.name)} fw={500}>
                {ref.name}
              </Anchor>
            ),
          },
          { title: t("owner"), visibleFrom: "md", cell: ({ ref }) => ref.owner_name },
          {
            title: t("usage"),
            width: "28%",
            visibleFrom: "sm",
            cell: (quota) => <UsageBar quota={quota} />,
          },
          {
            title: t("used"),
            sort: "used.storage",
            align: "right",
            cell: ({ used }) => <span className="nowrap">{bytes(used.storage)}</span>,
          },
          {
            title: t("limit"),
            sort: "hard.storage",
            align: "right",
            cell: ({ hard }) => <span className="nowrap">{limit(hard.storage)}</span>,
          },
          {
            title: common("actions"),
            align: "right",
            cell: (quota) => (
              <Button
                variant="default"
                size="compact-xs"
                aria-label={t("editQuota", { name: quota.ref.name })}
                onClick={() => setEditing(quota)}
              >
                {common("edit")}
              </Button>
            ),
          },
        ]}
      />
      {editing === "default" && (
        <QuotaDialog
          title={t("editDefault")}
          description={t("defaultQuotaHint")}
          limit={Number(defaultLimit)}
          used={0}
          save={(storage) => saveConfiguration({ shown, change: { storage_per_project: storage } })}
          onClose={onClose}
        />
      )}
      {editing !== null && editing !== "default" && (
        <ProjectQuotaDialog
          id={editing.id}
          title={t("editQuota", { name: editing.ref.name })}
          limit={editing.hard.storage}
          used={editing.used.storage}
          onClose={onClose}
        />
      )}
    </>
  );
}

function UsageBar({ quota }: { quota: ApiQuota }): ReactNode {
  const t = useText();
  if (quota.hard.storage <= 0)
    return (
      <Text span inherit c="dimmed">
        —
      </Text>
    );
  const share = quota.used.storage / quota.hard.storage;
  const percent = Math.floor(share * 100);
  return (
    <Group gap="xs" wrap="nowrap">
      <Progress
        flex={1}
        value={Math.min(share * 100, 100)}
        color={usageColor(share)}
        aria-label={t("actionOn", { action: t("usage"), name: quota.ref.name })}
      />
      <Text size="xs" miw={36} ta="right">
        {percent}%
      </Text>
    </Group>
  );
}
