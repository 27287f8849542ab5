// The state of the advisory feed for each ecosystem, and a button that updates it.

import { Badge, Button, Text } from "@mantine/core";
import type { ApiAdvisoryEcosystem } from "@sampan/registry/schema";
import { RefreshCw, Rss } from "lucide-react";
import type { ReactNode } from "react";
import { send } from "../../../api/client.ts";
import { useAction, useJson } from "../../../api/queries.ts";
import { type Column, LocalTable } from "../../../components/data-table.tsx";
import { Section } from "../../../components/page.tsx";
import { EmptyState, Loaded } from "../../../components/states.tsx";
import { Time, useFormats } from "../../../components/values.tsx";
import { useCommonText } from "../../../i18n/shared-messages.ts";
import { useAdminText } from "../admin-messages.ts";

const stateColors = {
  queued: "gray",
  updating: "blue",
  ok: "green",
  failed: "red",
  missing: "yellow",
  off: "gray",
} as const;

function isUpdating({ state }: ApiAdvisoryEcosystem): boolean {
  return state === "queued" || state === "updating";
}

/** A scan may load further ecosystems, so the list is live while `isScanning` is true. */
export function AdvisoryFeed({ isScanning }: { readonly isScanning: boolean }): ReactNode {
  const t = useAdminText();
  const common = useCommonText();
  const format = useFormats();
  const status = useJson("GET /system/advisories", {
    pollWhile: ({ ecosystems }) => isScanning || ecosystems.some(isUpdating),
  });
  const update = useAction(() => send("POST /system/advisories/update", { body: {} }), {
    success: t("updateQueued"),
  });
  const columns: Column<ApiAdvisoryEcosystem>[] = [
    {
      title: t("ecosystem"),
      cell: (row) => (
        <Text inherit fw={500}>
          {row.name}
        </Text>
      ),
    },
    { title: common("status"), cell: (row) => <State ecosystem={row} /> },
    { title: t("advisories"), align: "right", cell: (row) => format.number(row.advisories) },
    {
      title: t("releases"),
      visibleFrom: "md",
      cell: (row) => (
        <Text inherit truncate maw={260} title={row.releases.join(", ")}>
          {row.releases.join(", ") || "—"}
        </Text>
      ),
    },
    {
      title: common("updated"),
      visibleFrom: "sm",
      cell: (row) => <Time value={row.update_time} />,
    },
  ];
  return (
    <Loaded query={status}>
      {({ feed, update_interval_seconds: seconds, ecosystems }) => (
        <Section
          bare
          title={t("feed")}
          description={
            <span className="wrap-anywhere">
              {feed === "off"
                ? t("feedOff")
                : t("feedHint", { feed, interval: format.duration(seconds * 1000) })}
            </span>
          }
          actions={
            feed !== "off" &&
            ecosystems.length > 0 && (
              <Button
                variant="default"
                leftSection={<RefreshCw size={15} />}
                loading={update.isPending}
                onClick={() => update.mutate()}
              >
                {t("updateNow")}
              </Button>
            )
          }
        >
          <LocalTable
            label={t("feed")}
            columns={columns}
            rows={ecosystems}
            rowKey={(row) => row.name}
            empty={<EmptyState icon={Rss} title={t("noEcosystems")} hint={t("noEcosystemsHint")} />}
          />
        </Section>
      )}
    </Loaded>
  );
}

function State({ ecosystem }: { ecosystem: ApiAdvisoryEcosystem }): ReactNode {
  const t = useAdminText();
  const format = useFormats();
  const { state, message, progress, skipped, skipped_examples: examples } = ecosystem;
  const amount = progress?.unit === "bytes" ? format.bytes : format.number;
  const total = progress?.total ? ` / ${amount(progress.total)}` : "";
  return (
    <>
      {state === "ok" && ecosystem.stale ? (
        <Badge color="red">{t("stale")}</Badge>
      ) : (
        <Badge color={stateColors[state]}>{t(`state_${state}`)}</Badge>
      )}
      {ecosystem.stale && (
        <Text size="xs" maw={360}>
          {t("staleHint", { date: ecosystem.data_time?.slice(0, 10) ?? "" })}
        </Text>
      )}
      <Text size="xs" c="dimmed" maw={360} className="wrap-anywhere">
        {progress ? `${t(progress.phase)} ${amount(progress.done)}${total}` : message}
      </Text>
      {skipped > 0 && (
        <Text size="xs" c="dimmed" title={examples?.join("\n")}>
          {t("skippedRecords", { number: format.number(skipped) })}
        </Text>
      )}
    </>
  );
}
