// The executions of one policy or of all, newest first.

import { Anchor } from "@mantine/core";
import type { ApiReplicationExecution, ApiReplicationPolicy } from "@sampan/registry/schema";
import { History } from "lucide-react";
import type { ReactNode } from "react";
import { Link } from "react-router";
import { useJson, usePage } from "../../api/queries.ts";
import { type Column, DataTable } from "../../components/data-table.tsx";
import { useListState } from "../../components/list-state.ts";
import { Section } from "../../components/page.tsx";
import { EmptyState } from "../../components/states.tsx";
import { Duration, isUnfinished, StatusBadge, Time } from "../../components/values.tsx";
import { useCommonText } from "../../i18n/shared-messages.ts";
import { ExecutionProgress, StatusFilter, StopButton } from "./execution-parts.tsx";
import { useText } from "./messages.ts";
import { executionLink } from "./policy-summary.tsx";

export function Executions({ policy }: { readonly policy?: ApiReplicationPolicy }): ReactNode {
  const t = useText();
  const common = useCommonText();
  const list = useListState({ defaultSort: "-id", prefix: policy ? "" : "replication_" });
  const status = list.get("status");
  const executions = usePage("GET /replication/executions", {
    query: { ...list.query, policy_id: policy?.id, status },
    // An enabled policy can start at any time.
    pollWhile: ({ rows }) =>
      policy?.enabled !== false || rows.some((row) => isUnfinished(row.status)),
  });
  const columns: (Column<ApiReplicationExecution> | false)[] = [
    {
      title: t("execution"),
      sort: "id",
      cell: ({ id, policy_id }) => (
        <Anchor
          component={Link}
          to={executionLink(policy_id, id)}
          fw={600}
          className="wrap-anywhere"
        >
          #{id} {!policy && <PolicyName id={policy_id} />}
        </Anchor>
      ),
    },
    { title: common("status"), cell: (row) => <StatusBadge status={row.status} /> },
    { title: t("progress"), width: "30%", cell: (row) => <ExecutionProgress execution={row} /> },
    { title: t("trigger"), visibleFrom: "md", cell: ({ trigger }) => t(trigger) },
    { title: common("started"), visibleFrom: "sm", cell: (row) => <Time value={row.start_time} /> },
    {
      title: common("duration"),
      visibleFrom: "md",
      cell: (row) => <Duration start={row.start_time} end={row.end_time} />,
    },
    executions.data?.rows.some((row) => isUnfinished(row.status)) === true && {
      title: common("actions"),
      align: "right",
      visibleFrom: "sm",
      cell: (row) => <StopButton execution={row} size="compact-sm" />,
    },
  ];
  const title = t(policy ? "executions" : "allExecutions");
  return (
    <Section
      bare
      title={title}
      description={t("executionsHint")}
      actions={<StatusFilter list={list} />}
    >
      <DataTable
        label={title}
        query={executions}
        list={list}
        columns={columns}
        rowKey={({ id }) => id}
        empty={
          <EmptyState icon={History} title={status ? common("noMatches") : t("noExecutions")} />
        }
      />
    </Section>
  );
}

function PolicyName({ id }: { readonly id: number }): ReactNode {
  return useJson("GET /replication/policies/:policy", { params: { policy: id } }).data?.name;
}
