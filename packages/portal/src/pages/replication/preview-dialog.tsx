// The dry run of a policy: what an execution would copy now.

import { Alert, Badge, Pagination, Stack, Text } from "@mantine/core";
import type { ApiReplicationDryRun, ApiReplicationPolicy } from "@sampan/registry/schema";
import { useQuery } from "@tanstack/react-query";
import { CircleCheck, SearchX } from "lucide-react";
import { type ReactNode, useState } from "react";
import { send } from "../../api/client.ts";
import { keyOf } from "../../api/queries.ts";
import { type Column, LocalTable } from "../../components/data-table.tsx";
import { Dialog } from "../../components/dialogs.tsx";
import { pageSize } from "../../components/list-state.ts";
import { EmptyState, Loaded } from "../../components/states.tsx";
import { useCommonText } from "../../i18n/shared-messages.ts";
import { useText } from "./messages.ts";

type Item = ApiReplicationDryRun["items"][number];

const actionColors = { copy: "green", overwrite: "yellow", conflict: "orange", error: "red" };

export interface PreviewDialogProps {
  readonly policy: ApiReplicationPolicy;
  readonly onClose: () => void;
}

export function PreviewDialog({ policy, onClose }: PreviewDialogProps): ReactNode {
  const t = useText();
  const params = { policy: policy.id };
  // A dry run asks the other registry about every tag, so it runs once each time the dialog opens.
  const preview = useQuery({
    queryKey: [keyOf("POST /replication/policies/:policy/dry-run", params)],
    queryFn: () => send("POST /replication/policies/:policy/dry-run", { params }),
    staleTime: Number.POSITIVE_INFINITY,
    gcTime: 0,
    retry: false,
  });
  return (
    <Dialog title={t("previewOf", { name: policy.name })} size="xl" onClose={onClose}>
      {policy.platforms && (
        <Alert color="yellow" role="note" mb="sm">
          {t("platformsNotice")}
        </Alert>
      )}
      <Loaded query={preview}>{(result) => <Result result={result} />}</Loaded>
    </Dialog>
  );
}

function Result({ result }: { readonly result: ApiReplicationDryRun }): ReactNode {
  const t = useText();
  const common = useCommonText();
  const [page, setPage] = useState(1);
  const { items, up_to_date: current } = result;
  const copies = items.filter(({ action }) => action === "copy" || action === "overwrite").length;
  const columns: Column<Item>[] = [
    {
      title: t("operation"),
      cell: ({ action }) => <Badge color={actionColors[action]}>{t(action)}</Badge>,
    },
    {
      title: t("source"),
      cell: (item) => <span className="wrap-anywhere">{item.src_resource}</span>,
    },
    {
      title: t("destination"),
      cell: (item) => (
        <div className="wrap-anywhere">
          {item.dst_resource}
          <Text size="xs" c={item.action === "error" ? "red" : "dimmed"}>
            {item.message}
          </Text>
        </div>
      ),
    },
  ];
  return (
    <Stack gap="sm">
      <Text size="sm">{t("previewSummary", { copies, current })}</Text>
      {result.collisions?.map((text) => (
        <Alert key={text} color="orange">
          {text}
        </Alert>
      ))}
      {result.truncated && <Alert color="yellow">{t("truncated")}</Alert>}
      {items.some(({ action }) => action === "conflict") && (
        <Alert color="orange">{t("conflictHint")}</Alert>
      )}
      <LocalTable
        label={t("preview")}
        rows={items.slice((page - 1) * pageSize, page * pageSize)}
        columns={columns}
        rowKey={(item) => item.src_resource}
        empty={
          current > 0 ? (
            <EmptyState icon={CircleCheck} title={t("up_to_date")} />
          ) : (
            <EmptyState icon={SearchX} title={t("noMatch")} hint={t("noMatchHint")} />
          )
        }
      />
      <Pagination
        size="sm"
        hideWithOnePage
        withControls={false}
        total={Math.ceil(items.length / pageSize)}
        value={page}
        onChange={setPage}
        getItemProps={(number) => ({ "aria-label": common("page", { page: number }) })}
      />
    </Stack>
  );
}
