// /admin/backups: the results of scheduled and manual backups, and what is running or next.

import { Alert, Button, Loader, SimpleGrid, Stack } from "@mantine/core";
import type { ApiBackupSchedule, ApiBackupStatus } from "@sampan/registry/schema";
import { CircleAlert, LockOpen, Play } from "lucide-react";
import { type ReactNode, useState } from "react";
import { send } from "../../api/client.ts";
import { useJson } from "../../api/queries.ts";
import { CopyLine } from "../../components/code.tsx";
import { ConfirmDialog } from "../../components/dialogs.tsx";
import { PageHeader, Section, Stat } from "../../components/page.tsx";
import { Loaded } from "../../components/states.tsx";
import { Time, useFormats } from "../../components/values.tsx";
import { useCommonText } from "../../i18n/shared-messages.ts";
import { useText } from "./backup-messages.ts";
import { live } from "./figures.ts";

export function BackupsPage(): ReactNode {
  const t = useText();
  const { dateTime } = useFormats();
  const status = useJson("GET /system/backups", live);
  return (
    <>
      <PageHeader
        title={t("title")}
        description={t("description")}
        actions={status.data && <BackUpNow schedule={status.data.schedule} />}
      />
      <Loaded query={status}>
        {({ running_since: [since], schedule, manual }) => (
          <Stack gap="xl" className="wrap-anywhere">
            {since && (
              <Alert role="status" color="blue" icon={<Loader size={16} color="blue" />}>
                {t("runningSince", { time: dateTime(new Date(since)) })}
              </Alert>
            )}
            {schedule ? (
              <Scheduled schedule={schedule} />
            ) : (
              <Section title={t("scheduled")} description={t("noSchedule")} bare>
                <CopyLine text="sampan up --backup-to /mnt/backups --backup-passphrase-file FILE" />
              </Section>
            )}
            <Section title={t("manual")} description={t("manualHint")} bare>
              <Stack>
                <CopyLine text="sampan backup create /mnt/backups" />
                <Outcomes
                  {...manual}
                  failures={Number(
                    (manual.last_failure?.time ?? "") > (manual.last_success?.time ?? ""),
                  )}
                />
              </Stack>
            </Section>
          </Stack>
        )}
      </Loaded>
    </>
  );
}

/** Another registry may have the schedule, so the button is also there without one. */
function BackUpNow({ schedule }: { readonly schedule: ApiBackupSchedule | undefined }): ReactNode {
  const t = useText();
  const [isAsking, setAsking] = useState(false);
  return (
    <>
      <Button
        variant={schedule ? "filled" : "default"}
        leftSection={<Play size={15} />}
        disabled={schedule?.requested}
        onClick={() => setAsking(true)}
      >
        {t("backUpNow")}
      </Button>
      {isAsking && (
        <ConfirmDialog
          title={t("backUpNow")}
          submitLabel={t("backUpNow")}
          isDestructive={schedule?.keep !== undefined}
          submit={() => send("POST /system/backups/runs")}
          success={t("backUpRequested")}
          onClose={() => setAsking(false)}
        >
          {schedule ? t("backUpHint", { destination: schedule.destination }) : t("backUpElsewhere")}
          {schedule?.keep !== undefined && ` ${t("prunes", { keep: schedule.keep })}`}
        </ConfirmDialog>
      )}
    </>
  );
}

function Scheduled({ schedule }: { readonly schedule: ApiBackupSchedule }): ReactNode {
  const t = useText();
  const common = useCommonText();
  const { destination, cron, keep, failures } = schedule;
  const kept = keep === undefined ? t("keepsAll") : t("keeps", { keep });
  const label = t(failures > 0 ? "nextRetry" : "next");
  return (
    <Section
      title={t("scheduled")}
      description={`${t("settings", { destination, cron })} · ${kept}`}
      bare
    >
      <Stack>
        <Outcomes {...schedule}>
          {schedule.running || schedule.requested ? (
            <Stat label={label} value={schedule.running ? common("running") : t("requested")} />
          ) : (
            <Moment label={label} time={schedule.next_time} />
          )}
        </Outcomes>
        {!schedule.encrypted && (
          <Alert role="note" color="yellow" icon={<LockOpen size={18} />}>
            {t("unencrypted")}
          </Alert>
        )}
      </Stack>
    </Section>
  );
}

function Outcomes(
  props: ApiBackupStatus["manual"] & { failures: number; children?: ReactNode },
): ReactNode {
  const t = useText();
  const { last_success: success, last_failure: failure, failures: count } = props;
  return (
    <>
      {count > 0 && (
        <Alert color="red" icon={<CircleAlert size={18} />} title={t("failing", { count })}>
          {failure?.error}
        </Alert>
      )}
      {success?.warning && <Alert color="yellow">{success.warning}</Alert>}
      <SimpleGrid cols={{ base: 1, sm: 3 }}>
        <Moment label={t("lastSuccess")} time={success?.time} detail={success?.destination} />
        <Moment
          label={t("lastFailure")}
          time={failure?.time}
          detail={count > 0 ? failure?.destination : failure?.error}
        />
        {props.children}
      </SimpleGrid>
    </>
  );
}

function Moment({
  label,
  time,
  detail,
}: {
  label: string;
  time?: string;
  detail?: string;
}): ReactNode {
  const common = useCommonText();
  const { dateTime } = useFormats();
  if (time === undefined) return <Stat label={label} value={common("never")} />;
  const hint = (
    <>
      {dateTime(new Date(time))}
      <div>{detail}</div>
    </>
  );
  return <Stat label={label} value={<Time value={time} />} hint={hint} />;
}
