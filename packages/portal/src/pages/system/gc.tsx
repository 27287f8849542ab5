// Garbage collection: storage, the background collector, manual runs, the schedule and the history.

import { Button, Progress, SimpleGrid, Stack, Table, Text } from "@mantine/core";
import type { ApiJobExecution } from "@sampan/registry/schema";
import { Play } from "lucide-react";
import { type ReactNode, useEffect, useState } from "react";
import { noSessionRenewal } from "../../api/client.ts";
import { keyOf, queryClient, useJson } from "../../api/queries.ts";
import { PageHeader, Section, Stat } from "../../components/page.tsx";
import { Loaded } from "../../components/states.tsx";
import { useStorageAge } from "../../components/storage-age.ts";
import { usageColor } from "../../components/usage-color.ts";
import { useFormats } from "../../components/values.tsx";
import { useCommonText } from "../../i18n/shared-messages.ts";
import { GcRunDialog, GcScheduleDialog, gcTarget } from "./gc-dialogs.tsx";
import { useText } from "./messages.ts";
import { ScrubSection } from "./scrub-section.tsx";
import { JobHistory, parametersOf, ScheduleSection, useJobHistory } from "./system-job.tsx";

const figures = ["GET /system/gc/status", "GET /statistics", "GET /systeminfo/volumes"] as const;
/** A scheduled run reloads the figures, which must not keep an idle session alive. */
const passive = { headers: noSessionRenewal };

export function GcPage(): ReactNode {
  const t = useText();
  const format = useFormats();
  const [run, setRun] = useState<{ isDryRun: boolean } | null>(null);
  const history = useJobHistory(gcTarget);
  // The figures are too costly to poll, so they are reloaded when the newest run changes.
  const changedAt = history.data?.rows[0]?.update_time;
  useEffect(() => {
    if (changedAt === undefined) return;
    for (const endpoint of figures)
      void queryClient.invalidateQueries({ queryKey: [keyOf(endpoint)] }, { cancelRefetch: false });
  }, [changedAt]);

  const count = (value: number | undefined): string =>
    value === undefined ? "—" : format.number(value);
  return (
    <>
      <PageHeader
        title={t("GARBAGE_COLLECTION")}
        description={t("gcDescription")}
        actions={
          <>
            <Button variant="default" onClick={() => setRun({ isDryRun: true })}>
              {t("dryRun")}
            </Button>
            <Button leftSection={<Play size={15} />} onClick={() => setRun({ isDryRun: false })}>
              {t("runNow")}
            </Button>
          </>
        }
      />
      <Stack gap="lg">
        <Storage />
        <SimpleGrid cols={{ base: 1, lg: 2 }}>
          <Collector />
          <ScheduleSection
            target={gcTarget}
            describe={({ dry_run, delete_untagged }) =>
              t(dry_run ? "scheduledDryRun" : delete_untagged ? "deletesUntagged" : "keepsUntagged")
            }
            dialog={(current, onClose) => <GcScheduleDialog current={current} onClose={onClose} />}
          />
        </SimpleGrid>
        <JobHistory
          target={gcTarget}
          history={history}
          columns={[
            {
              title: t("untagged"),
              visibleFrom: "lg",
              cell: (job) => t(parametersOf(job).delete_untagged ? "included" : "excluded"),
            },
            {
              title: t("blobs"),
              align: "right",
              visibleFrom: "md",
              cell: (job) => count(parametersOf(job).purged_blobs),
            },
            {
              title: t("manifests"),
              align: "right",
              visibleFrom: "md",
              cell: (job) => count(parametersOf(job).purged_manifests),
            },
            { title: t("freed"), align: "right", cell: (job) => <Freed job={job} /> },
          ]}
        />
        <ScrubSection />
      </Stack>
      {run && <GcRunDialog {...run} onClose={() => setRun(null)} />}
    </>
  );
}

/** Explains a run that deleted images and has freed nothing yet. */
function Freed({ job }: { readonly job: ApiJobExecution }): ReactNode {
  const t = useText();
  const { bytes, number } = useFormats();
  const { freed_space: freed, dry_run: isDryRun, ...rest } = parametersOf(job);
  const { untagged_manifests: untagged, trashed_manifests: trashed, waiting_space: waiting } = rest;
  if (freed === undefined) return "—";
  const notes = [
    waiting && t("freedLater", { size: bytes(waiting) }),
    untagged && t(isDryRun ? "untaggedToDelete" : "untaggedDeleted", { number: number(untagged) }),
    trashed && t("intoBin", { number: number(trashed) }),
  ];
  return (
    <>
      {isDryRun ? t("estimate", { value: bytes(freed) }) : bytes(freed)}
      {notes.filter(Boolean).map((note) => (
        <Text key={note} size="xs" c="dimmed" miw={110}>
          {note}
        </Text>
      ))}
    </>
  );
}

function Storage(): ReactNode {
  const t = useText();
  const common = useCommonText();
  const { bytes } = useFormats();
  const statistics = useJson("GET /statistics", passive);
  const ageOf = useStorageAge();
  const volumes = useJson("GET /systeminfo/volumes", passive);
  const status = useJson("GET /system/gc/status", passive).data;
  return (
    <SimpleGrid cols={{ base: 1, xs: 3 }}>
      <Loaded query={statistics}>
        {(all) => (
          <Stat
            label={t("storageUsed")}
            value={bytes(all.total_storage_consumption)}
            hint={ageOf(all) ?? t("storageUsedHint")}
          />
        )}
      </Loaded>
      <Loaded query={volumes}>
        {({ storage: [volume] }) => {
          if (!volume?.total)
            return (
              <Stat label={t("storageFree")} value={common("Unknown")} hint={t("noCapacity")} />
            );
          const share = 1 - volume.free / volume.total;
          const label = t("volumeUsage", {
            percent: Math.round(share * 100),
            total: bytes(volume.total),
          });
          const hint = (
            <>
              {label}
              <Progress mt={6} value={share * 100} color={usageColor(share)} aria-label={label} />
            </>
          );
          return <Stat label={t("storageFree")} value={bytes(volume.free)} hint={hint} />;
        }}
      </Loaded>
      <Stat
        label={t("reclaimable")}
        value={status ? bytes(status.condemned.bytes) : "—"}
        hint={t("reclaimableHint")}
      />
    </SimpleGrid>
  );
}

function Collector(): ReactNode {
  const t = useText();
  const common = useCommonText();
  const { bytes, number, duration } = useFormats();
  const status = useJson("GET /system/gc/status", passive);
  const grace =
    status.data && t("gracePeriod", { duration: duration(status.data.grace_seconds * 1000) });
  return (
    <Section title={t("collector")} description={grace}>
      <Loaded query={status}>
        {(stages) => (
          <Table
            aria-label={t("collector")}
            horizontalSpacing={4}
            verticalSpacing={6}
            highlightOnHover={false}
            className="table-frame"
          >
            <Table.Thead>
              <Table.Tr>
                <Table.Th>{t("stage")}</Table.Th>
                <Table.Th ta="right">{t("items")}</Table.Th>
                <Table.Th ta="right">{common("size")}</Table.Th>
              </Table.Tr>
            </Table.Thead>
            <Table.Tbody>
              {(["young", "to_look_at", "condemned"] as const).map((name) => {
                const stage = stages[name];
                const more = stage.complete ? "" : "+";
                return (
                  <Table.Tr key={name}>
                    <Table.Td>
                      <Text size="sm">{t(`stage-${name}`)}</Text>
                    </Table.Td>
                    <Table.Td ta="right">
                      {number(stage.links + stage.blobs + stage.manifests) + more}
                    </Table.Td>
                    <Table.Td ta="right" className="nowrap">
                      {stage.blobs === 0 ? "—" : bytes(stage.bytes) + more}
                    </Table.Td>
                  </Table.Tr>
                );
              })}
            </Table.Tbody>
          </Table>
        )}
      </Loaded>
    </Section>
  );
}
