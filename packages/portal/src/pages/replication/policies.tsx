// The replication policies, each with its live state.

import { Anchor, Button, Text } from "@mantine/core";
import type { ApiReplicationPolicy, ApiReplicationStatus } from "@sampan/registry/schema";
import { ArrowLeftRight, Plus, Server } from "lucide-react";
import { type ReactNode, useState } from "react";
import { Link } from "react-router";
import { usePage } from "../../api/queries.ts";
import { type Column, DataTable } from "../../components/data-table.tsx";
import { useListState } from "../../components/list-state.ts";
import { PageHeader } from "../../components/page.tsx";
import { EmptyState, ErrorAlert } from "../../components/states.tsx";
import { Toolbar } from "../../components/toolbar.tsx";
import { Time, useFormats } from "../../components/values.tsx";
import { useCommonText } from "../../i18n/shared-messages.ts";
import { useText } from "./messages.ts";
import { PolicyActions } from "./policy-actions.tsx";
import { PolicyDialog } from "./policy-dialog.tsx";
import { Direction, policyLink, StateBadge, shortError, Trigger } from "./policy-summary.tsx";
import { RegistryDialog } from "./registry-dialog.tsx";

export function PoliciesPage(): ReactNode {
  const t = useText();
  const common = useCommonText();
  const format = useFormats();
  const list = useListState({ defaultSort: "name" });
  const query = { ...list.query, name: list.search };
  const policies = usePage("GET /replication/policies", { query });
  const statuses = usePage("GET /replication/status", {
    query,
    pollWhile: ({ rows }) => rows.some(({ enabled }) => enabled),
  });
  const registries = usePage("GET /registries", { query: { page_size: 1 } });
  const needsRegistry = registries.data?.total === 0;
  const [dialog, setDialog] = useState<"policy" | "registry" | null>(null);
  const close = (): void => setDialog(null);

  const ofStatus =
    (cell: (status: ApiReplicationStatus) => ReactNode) =>
    (policy: ApiReplicationPolicy): ReactNode => {
      const status = statuses.data?.rows.find(({ policy_id }) => policy_id === policy.id);
      return status && cell(status);
    };
  const columns: Column<ApiReplicationPolicy>[] = [
    {
      title: common("name"),
      sort: "name",
      cell: ({ id, name }) => (
        <Anchor component={Link} to={policyLink(id)} fw={600}>
          {name}
        </Anchor>
      ),
    },
    { title: t("direction"), visibleFrom: "sm", cell: (policy) => <Direction policy={policy} /> },
    { title: t("trigger"), visibleFrom: "md", cell: (policy) => <Trigger policy={policy} /> },
    {
      title: common("status"),
      cell: ofStatus((status) => (
        <>
          <StateBadge status={status} />
          <Text
            size="xs"
            c="red"
            maw={280}
            lineClamp={2}
            className="wrap-anywhere"
            title={status.last_error}
          >
            {shortError(status.last_error)}
          </Text>
        </>
      )),
    },
    {
      title: t("lag"),
      visibleFrom: "sm",
      cell: ofStatus(({ trigger, enabled, lag_seconds, pending }) =>
        trigger === "event_based" && enabled ? (
          <div className="nowrap">
            {format.duration(lag_seconds * 1000)}
            {pending > 0 && (
              <Text size="xs" c="dimmed">
                {t("pendingCount", { number: format.number(pending) })}
              </Text>
            )}
          </div>
        ) : (
          <Text span inherit c="dimmed">
            —
          </Text>
        ),
      ),
    },
    {
      title: t("lastRun"),
      visibleFrom: "md",
      cell: ofStatus((status) => <Time value={status.last_execution?.start_time} />),
    },
    {
      title: common("actions"),
      align: "right",
      cell: (policy) => <PolicyActions policy={policy} />,
    },
  ];
  const empty = needsRegistry ? (
    <EmptyState icon={Server} title={t("registryFirst")} hint={t("registryFirstHint")}>
      <Button leftSection={<Plus size={16} />} onClick={() => setDialog("registry")}>
        {t("addRegistry")}
      </Button>
    </EmptyState>
  ) : (
    <EmptyState icon={ArrowLeftRight} title={t("noPolicies")} hint={t("noPoliciesHint")} />
  );
  return (
    <>
      <PageHeader
        title={t("replication")}
        description={t("replicationHint")}
        actions={
          <Button
            leftSection={<Plus size={16} />}
            disabled={needsRegistry}
            onClick={() => setDialog("policy")}
          >
            {t("newPolicy")}
          </Button>
        }
      />
      <Toolbar list={list} />
      <ErrorAlert error={policies.isError ? null : statuses.error} title={common("loadFailed")} />
      <DataTable
        label={t("policies")}
        query={policies}
        list={list}
        columns={columns}
        rowKey={({ id }) => id}
        empty={empty}
      />
      {dialog === "policy" && <PolicyDialog onClose={close} />}
      {dialog === "registry" && <RegistryDialog onClose={close} />}
    </>
  );
}
