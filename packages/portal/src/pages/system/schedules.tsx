// All schedules. Each links to the page on which it is edited.

import { Alert, Anchor } from "@mantine/core";
import type { ApiSchedule } from "@sampan/registry/schema";
import { CalendarClock } from "lucide-react";
import type { ReactNode } from "react";
import { Link } from "react-router";
import { useJson, usePage } from "../../api/queries.ts";
import { DataTable } from "../../components/data-table.tsx";
import { useListState } from "../../components/list-state.ts";
import { Section } from "../../components/page.tsx";
import { ScheduleText } from "../../components/schedule-input.tsx";
import { EmptyState } from "../../components/states.tsx";
import { Time } from "../../components/values.tsx";
import { useCommonText } from "../../i18n/shared-messages.ts";
import { JobsHeader } from "./headers.tsx";
import { jobTypeName } from "./job-parts.tsx";
import { useText } from "./messages.ts";
import { PauseButton } from "./queues.tsx";

const pages: Readonly<Record<string, string>> = {
  GARBAGE_COLLECTION: "/admin/gc",
  PURGE_AUDIT_LOG: "/admin/audit-log/purge",
  REPLICATION: "/admin/replication",
  SCAN_ALL: "/admin/security/scanning",
};

export function SchedulesPage(): ReactNode {
  const t = useText();
  const common = useCommonText();
  const list = useListState();
  const schedules = usePage("GET /schedules", { query: list.query });
  const isPaused = useJson("GET /schedules/:queue/paused", { params: { queue: "all" } }).data
    ?.paused;
  const name = ({ vendor_type: type, vendor_id: id }: ApiSchedule): ReactNode => {
    const label = id > 0 ? t("ofRule", { job: jobTypeName(type), id }) : jobTypeName(type);
    const to = pages[type];
    return to === undefined ? (
      label
    ) : (
      <Anchor component={Link} to={id > 0 ? `${to}/${id}` : to}>
        {label}
      </Anchor>
    );
  };
  return (
    <>
      <JobsHeader active="schedules" />
      <Section
        title={t("schedules")}
        description={t("schedulesHint")}
        actions={isPaused !== undefined && <PauseButton queue="SCHEDULER" isPaused={isPaused} />}
        bare
      >
        {isPaused && (
          <Alert color="yellow" mb="md">
            {t("schedulerPaused")}
          </Alert>
        )}
        <DataTable
          label={t("schedules")}
          query={schedules}
          list={list}
          rowKey={(schedule) => schedule.id}
          empty={
            <EmptyState icon={CalendarClock} title={t("noSchedules")} hint={t("noSchedulesHint")} />
          }
          columns={[
            { title: t("job"), cell: name },
            { title: t("schedule"), cell: ({ cron }) => <ScheduleText cron={cron} /> },
            {
              title: common("updated"),
              visibleFrom: "sm",
              cell: (schedule) => <Time value={schedule.update_time} />,
            },
          ]}
        />
      </Section>
    </>
  );
}
