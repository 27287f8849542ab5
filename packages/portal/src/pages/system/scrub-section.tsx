// The scrub: its running and last pass, and a button that starts one.

import { Anchor, Button, Stack, Text } from "@mantine/core";
import type { ApiScrub } from "@sampan/registry/schema";
import { ScanSearch } from "lucide-react";
import type { ReactNode } from "react";
import { Link } from "react-router";
import { send } from "../../api/client.ts";
import { useAction, useJson } from "../../api/queries.ts";
import { type Column, LocalTable } from "../../components/data-table.tsx";
import { Section } from "../../components/page.tsx";
import { EmptyState, Loaded } from "../../components/states.tsx";
import { Time, useFormats } from "../../components/values.tsx";
import { useCommonText } from "../../i18n/shared-messages.ts";
import { useText } from "./scrub-messages.ts";

type Pass = NonNullable<ApiScrub["last"]>;

export function ScrubSection(): ReactNode {
  const t = useText();
  const { bytes } = useFormats();
  const scrub = useJson("GET /system/store/scrub", {
    pollWhile: ({ running }) => running !== undefined,
  });
  const start = useAction(() => send("POST /system/store/scrub"), { success: t("started") });
  const button = (
    <Button
      variant="default"
      leftSection={<ScanSearch size={15} />}
      disabled={scrub.data?.running !== undefined}
      loading={start.isPending}
      onClick={() => start.mutate()}
    >
      {t("start")}
    </Button>
  );
  const description = scrub.data && t("description", { rate: bytes(scrub.data.bytes_per_second) });
  return (
    <Section title={t("title")} description={description} actions={button} bare>
      <Loaded query={scrub}>{(data) => <Passes {...data} />}</Loaded>
    </Section>
  );
}

function Passes({ running, last, next_time: next, interval_seconds }: ApiScrub): ReactNode {
  const t = useText();
  const common = useCommonText();
  const { bytes, number, dateTime } = useFormats();
  const columns: Column<Pass>[] = [
    { title: common("started"), cell: (pass) => <Time value={pass.start_time} /> },
    {
      title: t("ended"),
      cell: ({ end_time }) => (end_time ? <Time value={end_time} /> : common("running")),
    },
    { title: t("depth"), visibleFrom: "md", cell: ({ depth }) => t(depth) },
    { title: t("checked"), align: "right", cell: ({ checked }) => number(checked) },
    { title: common("size"), align: "right", visibleFrom: "sm", cell: (pass) => bytes(pass.bytes) },
    {
      title: t("damaged"),
      align: "right",
      // The Health page names the affected images.
      cell: ({ damaged }) =>
        damaged === 0 ? (
          number(0)
        ) : (
          <Anchor component={Link} to="/admin/health" size="sm" fw={600}>
            {number(damaged)}
          </Anchor>
        ),
    },
    {
      title: t("skipped"),
      align: "right",
      visibleFrom: "sm",
      cell: ({ skipped }) => number(skipped),
    },
  ];
  return (
    <Stack gap="xs">
      <LocalTable
        label={t("title")}
        rows={[running, last].flatMap((pass) => pass ?? [])}
        columns={columns}
        rowKey={({ end_time }) => end_time ?? "running"}
        empty={<EmptyState icon={ScanSearch} title={t("none")} />}
      />
      <Text size="sm" c="dimmed">
        {interval_seconds === 0
          ? t("unscheduled")
          : next && t("next", { time: dateTime(new Date(next)) })}
      </Text>
    </Stack>
  );
}
