// Starts, stops and schedules a scan of all images, and shows its progress.

import { Button, Divider, Group, Progress, Stack, Text } from "@mantine/core";
import type { ApiScanAllSchedule, ApiScanAllStats } from "@sampan/registry/schema";
import { Play, Square } from "lucide-react";
import { type ReactNode, useState } from "react";
import { send } from "../../../api/client.ts";
import { useShown } from "../../../api/edits.ts";
import { useAction, useJson, useJsonOrNull } from "../../../api/queries.ts";
import { ifUnchanged } from "../../../api/records.ts";
import { FormDialog } from "../../../components/dialogs.tsx";
import { Section } from "../../../components/page.tsx";
import {
  isValidSchedule,
  ScheduleInput,
  ScheduleText,
  scheduleOf,
} from "../../../components/schedule-input.tsx";
import { Loaded } from "../../../components/states.tsx";
import { StatusBadge, Time, useFormats } from "../../../components/values.tsx";
import { useCommonText } from "../../../i18n/shared-messages.ts";
import { useAdminText } from "../admin-messages.ts";
import { AdvisoryFeed } from "./advisory-feed.tsx";

export function ScanAllPage(): ReactNode {
  const t = useAdminText();
  const common = useCommonText();
  const stats = useJson("GET /scans/all/metrics", {
    pollWhile: ({ ongoing }) => ongoing,
  });
  const schedule = useJsonOrNull("GET /system/scanAll/schedule");
  const start = useAction(() =>
    send("POST /system/scanAll/schedule", { body: { schedule: { type: "Manual" } } }),
  );
  const stop = useAction(() => send("POST /system/scanAll/stop"));
  const isScanning = stats.data?.ongoing === true;
  const action = isScanning ? (
    <Button
      variant="default"
      leftSection={<Square size={13} />}
      loading={stop.isPending}
      onClick={() => stop.mutate()}
    >
      {common("stop")}
    </Button>
  ) : (
    <Button
      leftSection={<Play size={14} />}
      loading={start.isPending}
      onClick={() => start.mutate()}
    >
      {t("scanNow")}
    </Button>
  );
  return (
    <Stack gap="lg">
      <Section title={t("scanAll")} description={t("scanAllHint")} actions={action}>
        <Loaded query={stats}>{(data) => <ScanProgress stats={data} />}</Loaded>
        <Divider my="md" />
        <Loaded query={schedule}>{(stored) => <ScheduleRow stored={stored} />}</Loaded>
      </Section>
      <AdvisoryFeed isScanning={isScanning} />
    </Stack>
  );
}

const outcomeColors = { Success: "green", Error: "red", Stopped: "gray" } as const;

function ScanProgress({ stats }: { stats: ApiScanAllStats }): ReactNode {
  const t = useAdminText();
  const { number } = useFormats();
  const { total, completed, ongoing, metrics = {} } = stats;
  if (total === 0 && !ongoing) return <Text size="sm">{t("neverRun")}</Text>;
  return (
    <Stack gap="xs">
      <Group justify="space-between">
        <Text size="sm" fw={500}>
          {t("latestRun")}
        </Text>
        <Text size="sm" role="status">
          {t("progress", { completed: number(completed), total: number(total) })}
        </Text>
      </Group>
      <Progress.Root size={10} aria-hidden>
        {Object.entries(outcomeColors).map(([status, color]) => (
          <Progress.Section
            key={status}
            color={color}
            animated={ongoing}
            value={(100 * (metrics[status] ?? 0)) / Math.max(1, total)}
          />
        ))}
      </Progress.Root>
      <Group>
        {Object.entries(metrics)
          .filter(([, count]) => count > 0)
          .map(([status, count]) => (
            <Group key={status} gap={6} fz="sm">
              <StatusBadge status={status} />
              {number(count)}
            </Group>
          ))}
      </Group>
    </Stack>
  );
}

function ScheduleRow({ stored }: { stored: ApiScanAllSchedule | null }): ReactNode {
  const t = useAdminText();
  const [isEditing, setEditing] = useState(false);
  const { cron, next_scheduled_time: next } = stored?.schedule ?? {};
  return (
    <Group justify="space-between">
      <div>
        <Text size="sm" fw={500}>
          {t("schedule")}
        </Text>
        <Text size="sm" c="dimmed">
          <ScheduleText cron={cron} />
          {next && (
            <>
              {" "}
              · {t("nextRun")} <Time value={next} />
            </>
          )}
        </Text>
      </div>
      <Button variant="default" onClick={() => setEditing(true)}>
        {t("editSchedule")}
      </Button>
      {isEditing && <ScheduleDialog cron={cron} onClose={() => setEditing(false)} />}
    </Group>
  );
}

function ScheduleDialog({
  cron,
  onClose,
}: {
  cron: string | undefined;
  onClose: () => void;
}): ReactNode {
  const t = useAdminText();
  const common = useCommonText();
  const [schedule, setSchedule] = useState(scheduleOf(cron));
  const shown = useShown({ cron });
  return (
    <FormDialog
      title={t("editSchedule")}
      submitLabel={common("save")}
      success={common("saved")}
      validate={() => isValidSchedule(schedule)}
      submit={() =>
        ifUnchanged(
          "GET /system/scanAll/schedule",
          { shown, part: (job) => ({ cron: job?.schedule?.cron }), isEdit: true },
          (headers) => send("PUT /system/scanAll/schedule", { body: { schedule }, headers }),
        )
      }
      onClose={onClose}
    >
      <ScheduleInput value={schedule} onChange={setSchedule} />
    </FormDialog>
  );
}
