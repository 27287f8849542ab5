// The job queues, which can be paused, resumed and emptied.

import { Badge, Button, Group } from "@mantine/core";
import type { ApiJobQueue, ApiQueueAction } from "@sampan/registry/schema";
import { type ReactNode, useState } from "react";
import { send } from "../../api/client.ts";
import { useAction, usePage } from "../../api/queries.ts";
import { DataTable } from "../../components/data-table.tsx";
import { ConfirmDialog } from "../../components/dialogs.tsx";
import { Section } from "../../components/page.tsx";
import { useFormats } from "../../components/values.tsx";
import { useCommonText } from "../../i18n/shared-messages.ts";
import { JobsHeader } from "./headers.tsx";
import { jobTypeName } from "./job-parts.tsx";
import { useText } from "./messages.ts";

export function QueuesPage(): ReactNode {
  const t = useText();
  const common = useCommonText();
  const format = useFormats();
  const queues = usePage("GET /jobservice/queues", { pollWhile: () => true });
  const [stopping, setStopping] = useState<ApiJobQueue | null>(null);
  return (
    <>
      <JobsHeader active="queues" />
      <Section title={t("queues")} description={t("queuesHint")} bare>
        <DataTable
          label={t("queues")}
          query={queues}
          rowKey={(queue) => queue.job_type}
          empty={null}
          columns={[
            { title: t("jobType"), cell: (queue) => jobTypeName(queue.job_type) },
            {
              title: common("status"),
              cell: ({ paused }) => (
                <Badge color={paused ? "yellow" : "green"}>{t(paused ? "paused" : "active")}</Badge>
              ),
            },
            {
              title: common("pending"),
              align: "right",
              cell: (queue) => format.number(queue.count),
            },
            {
              title: t("longestWait"),
              align: "right",
              visibleFrom: "sm",
              cell: ({ count, latency }) => (count === 0 ? "—" : format.duration(latency * 1000)),
            },
            {
              title: common("actions"),
              align: "right",
              cell: (queue) => (
                <Group gap={4} justify="flex-end" wrap="nowrap">
                  {queue.count > 0 && (
                    <Button variant="default" size="compact-xs" onClick={() => setStopping(queue)}>
                      {t("stopPending")}
                    </Button>
                  )}
                  <PauseButton queue={queue.job_type} isPaused={queue.paused} />
                </Group>
              ),
            },
          ]}
        />
      </Section>
      {stopping && (
        <ConfirmDialog
          title={t("stopPending")}
          submitLabel={common("stop")}
          success={t("stopRequested")}
          submit={() => actOnQueue(stopping.job_type, "stop")}
          onClose={() => setStopping(null)}
        >
          {t("stopPendingWarning", {
            count: stopping.count,
            queue: jobTypeName(stopping.job_type),
          })}
        </ConfirmDialog>
      )}
    </>
  );
}

export function PauseButton({ queue, isPaused }: { queue: string; isPaused: boolean }): ReactNode {
  const t = useText();
  const action = isPaused ? "resume" : "pause";
  const change = useAction(() => actOnQueue(queue, action));
  return (
    <Button
      variant="default"
      size="compact-xs"
      aria-label={t("actionOn", { action: t(action), name: jobTypeName(queue) })}
      loading={change.isPending}
      onClick={() => change.mutate()}
    >
      {t(action)}
    </Button>
  );
}

function actOnQueue(queue: string, action: ApiQueueAction["action"]): Promise<unknown> {
  return send("PUT /jobservice/queues/:queue", { params: { queue }, body: { action } });
}
