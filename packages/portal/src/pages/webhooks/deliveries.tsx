// The delivery history of a webhook. A delivery can be inspected, sent again or skipped.

import { Anchor, Badge, Button, NativeSelect, Stack, Text } from "@mantine/core";
import type { ApiWebhookExecution } from "@sampan/registry/schema";
import { History } from "lucide-react";
import { type ReactNode, useState } from "react";
import { send } from "../../api/client.ts";
import { useAction, usePage } from "../../api/queries.ts";
import { CodeBlock, LogView } from "../../components/code.tsx";
import { type Column, DataTable } from "../../components/data-table.tsx";
import { ConfirmDialog, Dialog } from "../../components/dialogs.tsx";
import { useListState } from "../../components/list-state.ts";
import { Section } from "../../components/page.tsx";
import { EmptyState } from "../../components/states.tsx";
import { isUnfinished, StatusBadge, Time } from "../../components/values.tsx";
import { useCommonText } from "../../i18n/shared-messages.ts";
import { useText } from "./messages.ts";
import { hostOf } from "./target-form.ts";
import { EventName, useWebhookScope } from "./webhook-parts.tsx";

/** `policy` is the webhook's ID. */
export function Deliveries({ policy }: { readonly policy: string }): ReactNode {
  const scope = useWebhookScope();
  const path = `${scope.route}/webhook/policies/:policy/executions` as const;
  const params = { ...scope.params, policy };
  const t = useText();
  const common = useCommonText();
  const list = useListState();
  const status = list.get("status");
  const query = { ...list.query, q: status && `status=${status}` };
  const deliveries = usePage(`GET ${path}`, { params, query, isLive: true });
  // New deliveries may push the open one off the page, so the dialog keeps its own copy.
  const [opened, setOpened] = useState<ApiWebhookExecution | null>(null);
  const [skippingId, setSkippingId] = useState<number | null>(null);
  const redeliver = useAction(
    (id: number) =>
      send(`POST ${path}/:execution/redeliver`, { params: { ...params, execution: id } }),
    { success: t("queued") },
  );
  const columns: (Column<ApiWebhookExecution> | false)[] = [
    {
      title: t("delivery"),
      cell: (row) => (
        <>
          <Anchor component="button" fw={600} onClick={() => setOpened(row)}>
            #{row.id}
          </Anchor>
          {row.trigger === "MANUAL" && (
            <Text size="xs" c="dimmed">
              {t("redelivery")}
            </Text>
          )}
        </>
      ),
    },
    {
      title: t("event"),
      visibleFrom: "sm",
      cell: (row) => <EventName type={row.extra_attrs.event_type} />,
    },
    { title: t("target"), visibleFrom: "lg", cell: (row) => hostOf(row.extra_attrs.address) },
    { title: common("status"), cell: (row) => <DeliveryStatus delivery={row} /> },
    {
      title: t("attempts"),
      visibleFrom: "md",
      align: "right",
      cell: (row) => row.extra_attrs.attempts,
    },
    { title: common("created"), visibleFrom: "sm", cell: (row) => <Time value={row.start_time} /> },
    scope.can("notification-policy:update") && {
      title: common("actions"),
      align: "right",
      cell: (row) => {
        const isWaiting = isUnfinished(row.status);
        return (
          <Button
            variant="default"
            size="compact-xs"
            disabled={redeliver.isPending}
            onClick={() => (isWaiting ? setSkippingId(row.id) : redeliver.mutate(row.id))}
          >
            {t(isWaiting ? "skip" : "redeliver")}
          </Button>
        );
      },
    },
  ];
  const filter = (
    <NativeSelect
      aria-label={common("status")}
      data={[
        { value: "", label: t("allStatuses") },
        { value: "Running", label: t("waiting") },
        { value: "Success", label: common("succeeded") },
        { value: "Error", label: common("failed") },
        { value: "Stopped", label: common("stopped") },
      ]}
      value={status}
      onChange={(event) => list.set({ status: event.currentTarget.value })}
    />
  );
  return (
    <Section bare title={t("deliveries")} description={t("deliveriesHint")} actions={filter}>
      <DataTable
        label={t("deliveries")}
        query={deliveries}
        list={list}
        columns={columns}
        rowKey={({ id }) => id}
        empty={
          <EmptyState icon={History} title={status ? common("noMatches") : t("noDeliveries")} />
        }
      />
      {opened && (
        <Dialog
          title={t("deliveryNumber", { id: opened.id })}
          size="xl"
          onClose={() => setOpened(null)}
        >
          <Stack gap="xs">
            <Text size="sm" fw={600}>
              {t("attempts")}
            </Text>
            <LogView
              endpoint={`GET ${path}/:execution/tasks/:task/log`}
              params={{ ...params, execution: opened.id, task: opened.id }}
              isLive={isUnfinished(opened.status)}
            />
            <Text size="sm" fw={600}>
              {t("payload")}
            </Text>
            <CodeBlock text={indented(opened.extra_attrs.payload)} />
          </Stack>
        </Dialog>
      )}
      {skippingId !== null && (
        <ConfirmDialog
          title={t("skipDelivery")}
          submitLabel={t("skipDelivery")}
          submit={() =>
            send(`POST ${path}/:execution/stop`, { params: { ...params, execution: skippingId } })
          }
          onClose={() => setSkippingId(null)}
        >
          {t("skipWarning", { id: skippingId })}
        </ConfirmDialog>
      )}
    </Section>
  );
}

function DeliveryStatus({ delivery }: { readonly delivery: ApiWebhookExecution }): ReactNode {
  const t = useText();
  const { status, status_message: message } = delivery;
  return (
    <>
      {isUnfinished(status) ? (
        <Badge color="blue">{t("waiting")}</Badge>
      ) : (
        <StatusBadge status={status} />
      )}
      <Text size="xs" c="dimmed" maw={320} className="wrap-anywhere">
        {message}
      </Text>
    </>
  );
}

function indented(payload: string): string {
  try {
    return JSON.stringify(JSON.parse(payload), null, 2);
  } catch {
    return payload;
  }
}
