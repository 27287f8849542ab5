// One replication policy: its lag, its failures, its executions and its settings.

import { Alert, SimpleGrid, Stack, Text } from "@mantine/core";
import type { ApiReplicationPolicy, ApiReplicationStatus } from "@sampan/registry/schema";
import { CircleAlert } from "lucide-react";
import type { ReactNode } from "react";
import { useParams } from "react-router";
import { useJson } from "../../api/queries.ts";
import { type Column, LocalTable } from "../../components/data-table.tsx";
import { PageHeader, Section, Stat } from "../../components/page.tsx";
import { ErrorAlert, Loaded } from "../../components/states.tsx";
import { Time, useFormats } from "../../components/values.tsx";
import { useCommonText } from "../../i18n/shared-messages.ts";
import { Executions } from "./executions.tsx";
import { useText } from "./messages.ts";
import { PolicyActions } from "./policy-actions.tsx";
import {
  Direction,
  filterText,
  flattenText,
  StateBadge,
  shortError,
  Trigger,
} from "./policy-summary.tsx";

export function PolicyPage(): ReactNode {
  const { policy: id = "" } = useParams();
  const policy = useJson("GET /replication/policies/:policy", { params: { policy: id } });
  return <Loaded query={policy}>{(found) => <Policy policy={found} />}</Loaded>;
}

function Policy({ policy }: { readonly policy: ApiReplicationPolicy }): ReactNode {
  const t = useText();
  const statuses = useJson("GET /replication/status", {
    query: { policy_id: policy.id },
    pollWhile: () => policy.enabled,
  });
  const status = statuses.data?.[0];
  const isWaiting = status?.state === "waiting_for_registry";
  const waitingHint = status?.trigger === "event_based" ? "waitingHint" : "waitingRunHint";
  return (
    <>
      <PageHeader
        title={policy.name}
        description={policy.description}
        parents={[{ label: t("replication"), to: "/admin/replication" }]}
        badges={status && <StateBadge status={status} />}
        actions={<PolicyActions policy={policy} isOwnPage />}
      />
      <Stack gap="lg">
        <ErrorAlert error={statuses.error} />
        {status?.last_error && status.state !== "failing" && (
          <Alert
            color={isWaiting ? "orange" : "red"}
            icon={<CircleAlert size={18} />}
            title={t(isWaiting ? waitingHint : "lastError")}
            className="wrap-anywhere"
          >
            {status.last_error}
          </Alert>
        )}
        {status?.enabled && status.trigger === "event_based" && <Lag status={status} />}
        {status && status.failing > 0 && <Failures status={status} />}
        <Settings policy={policy} />
        <Executions policy={policy} />
      </Stack>
    </>
  );
}

function Lag({ status }: { readonly status: ApiReplicationStatus }): ReactNode {
  const t = useText();
  const { duration, number } = useFormats();
  return (
    <SimpleGrid cols={{ base: 2, md: 4 }}>
      <Stat label={t("lag")} value={duration(status.lag_seconds * 1000)} hint={t("lagHint")} />
      <Stat
        label={t("pending")}
        value={number(status.pending)}
        hint={t(status.comparing ? "comparing" : "pendingHint")}
      />
      <Stat label={t("failing")} value={number(status.failing)} hint={t("failingHint")} />
      <Stat label={t("unread")} value={number(status.unread_events)} hint={t("unreadHint")} />
    </SimpleGrid>
  );
}

function Failures({ status }: { readonly status: ApiReplicationStatus }): ReactNode {
  const t = useText();
  const { failures, failing } = status;
  const columns: Column<(typeof failures)[number]>[] = [
    {
      title: t("artifact"),
      width: "30%",
      cell: ({ resource }) => <span className="wrap-anywhere">{resource}</span>,
    },
    {
      title: t("cause"),
      cell: ({ message }) => <span className="wrap-anywhere">{shortError(message)}</span>,
    },
    { title: t("attempts"), align: "right", visibleFrom: "sm", cell: ({ attempts }) => attempts },
    {
      title: t("nextRetry"),
      visibleFrom: "sm",
      cell: ({ retry_time }) => <Time value={retry_time} />,
    },
  ];
  return (
    <Section
      bare
      title={t("failures")}
      description={t("failuresHint", { shown: failures.length, total: failing })}
    >
      <LocalTable
        label={t("failures")}
        rows={failures}
        columns={columns}
        rowKey={({ resource }) => resource}
        empty={null}
      />
    </Section>
  );
}

function Settings({ policy }: { readonly policy: ApiReplicationPolicy }): ReactNode {
  const t = useText();
  const common = useCommonText();
  const { bytes } = useFormats();
  const options = [
    policy.override && t("override"),
    policy.deletion && t("deletion"),
    policy.copy_by_chunk && t("chunked"),
    policy.single_active_replication && t("singleActive"),
  ];
  const names = [policy.dest_namespace, flattenText(policy.dest_namespace_replace_count)];
  const facts = {
    direction: <Direction policy={policy} />,
    trigger: <Trigger policy={policy} />,
    bandwidth: policy.speed > 0 ? `${bytes(policy.speed * 1024)}/s` : common("unlimited"),
    filters: policy.filters.map(filterText).join("\n") || t("all"),
    platforms: policy.platforms?.join("\n") ?? t("all"),
    namespace: policy.dest_namespace ? names.join("\n") : t("sameAsSource"),
    options: options.filter(Boolean).join("\n") || common("None"),
  };
  return (
    <Section title={t("settings")}>
      <SimpleGrid component="dl" cols={{ base: 2, sm: 3 }} m={0}>
        {Object.entries(facts).map(([name, value]) => (
          <div key={name}>
            <Text component="dt" size="xs" c="dimmed">
              {t(name as keyof typeof facts)}
            </Text>
            <Text
              component="dd"
              size="sm"
              className="wrap-anywhere"
              style={{ whiteSpace: "pre-line" }}
            >
              {value}
            </Text>
          </div>
        ))}
      </SimpleGrid>
    </Section>
  );
}
