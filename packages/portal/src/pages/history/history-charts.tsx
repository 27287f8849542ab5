// The charts of the registry, the swarm or the store over the last hour, day or month.

import { Alert, SegmentedControl, SimpleGrid, Stack, Text } from "@mantine/core";
import {
  type ApiHistory,
  type HistoryPart,
  type HistorySpan,
  historySpans,
} from "@sampan/registry/schema";
import { useQuery } from "@tanstack/react-query";
import type { ReactNode } from "react";
import { useSearchParams } from "react-router";
import { isRejected, noSessionRenewal, requestAny } from "../../api/client.ts";
import { keyOf } from "../../api/queries.ts";
import { TimeChart } from "../../components/chart.tsx";
import { Section } from "../../components/page.tsx";
import { Loaded } from "../../components/states.tsx";
import { useText } from "./messages.ts";

type Message = Parameters<ReturnType<typeof useText>>[0];

interface Chart {
  readonly title: Message;
  /** The label of each series, by its name. They have the same unit. */
  readonly labels: Readonly<Record<string, Message>>;
}

/** The first chart of a part is the one on the overview. */
const chartsOf: Record<HistoryPart, readonly Chart[]> = {
  registry: [
    { title: "requests", labels: { requests: "requests", errors: "serverErrors" } },
    { title: "latency", labels: { latency: "withoutTransfers" } },
    { title: "traffic", labels: { sent: "sent", received: "received" } },
    { title: "space", labels: { space: "blobs" } },
  ],
  swarm: [
    {
      title: "traffic",
      labels: {
        from_peers: "from_peers",
        from_supernode: "from_supernode",
        from_origin: "from_origin",
      },
    },
    { title: "nodes", labels: { nodes: "connected" } },
    { title: "errors", labels: { errors: "failedRequests" } },
    { title: "cache", labels: { cache: "used" } },
  ],
  store: [
    {
      title: "requests",
      labels: { requests: "requests", transactions: "transactions", errors: "errors" },
    },
    { title: "latency", labels: { latency: "requests", commit_latency: "commits" } },
    { title: "traffic", labels: { read: "read", written: "written" } },
    { title: "space", labels: { space: "used" } },
  ],
};

const endpoint = "GET /system/history/:part";
/** The server takes a sample this often. */
const pollMs = 10_000;

function useHistory(part: HistoryPart, span: HistorySpan) {
  return useQuery<ApiHistory>({
    queryKey: [keyOf(endpoint, { part }), span],
    refetchInterval: ({ state }) => !isRejected(state.error) && pollMs,
    queryFn: async ({ signal }) => {
      const request = { params: { part }, query: { span }, headers: noSessionRenewal, signal };
      return (await requestAny(endpoint, request)).json();
    },
  });
}

/** A section with all charts of the part. The span is in the URL. */
export function HistoryCharts({ part }: { readonly part: HistoryPart }): ReactNode {
  const t = useText();
  const [search, setSearch] = useSearchParams();
  const span = historySpans.find((each) => each === search.get("span")) ?? "hour";
  const select = (value: string) =>
    setSearch(
      { ...Object.fromEntries(search), span: value },
      { replace: true, preventScrollReset: true },
    );
  const data = historySpans.map((value) => ({ value, label: t(value) }));
  return (
    <Section
      title={t("title")}
      description={t(`${span}Steps`)}
      actions={
        <SegmentedControl
          size="xs"
          aria-label={t("span")}
          data={data}
          value={span}
          onChange={select}
        />
      }
    >
      <Loaded query={useHistory(part, span)}>
        {(history) => <Charts history={history} charts={chartsOf[part]} height={160} />}
      </Loaded>
    </Section>
  );
}

/** The part's main chart for the last hour. */
export function HistoryChart({ part }: { readonly part: HistoryPart }): ReactNode {
  return (
    <Loaded query={useHistory(part, "hour")}>
      {(history) => <Charts history={history} charts={chartsOf[part].slice(0, 1)} height={120} />}
    </Loaded>
  );
}

interface ChartsProps {
  readonly history: ApiHistory;
  readonly charts: readonly Chart[];
  readonly height: number;
}

/** Leaves out the charts for which the server has no series. */
function Charts({ history, charts, height }: ChartsProps): ReactNode {
  const t = useText();
  const times = { startMs: Date.parse(history.start_time), stepMs: history.step_seconds * 1000 };
  const drawn = charts.flatMap(({ title, labels }) => {
    const series = Object.entries(labels).flatMap(([name, label]) =>
      history.series
        .filter((each) => each.name === name)
        .map((each) => ({
          ...each,
          label: t(label),
          ...(name === "errors" && { color: "red" as const }),
        })),
    );
    const unit = series[0]?.unit;
    if (unit === undefined) return [];
    return <TimeChart key={title} title={t(title)} {...{ unit, series, height }} {...times} />;
  });
  return (
    <Stack gap="sm">
      {history.missing?.map(({ url, error }) => (
        <Alert key={url} color="yellow" p="xs" role="status" className="wrap-anywhere">
          {t("missing", { url, error })}
        </Alert>
      ))}
      {drawn.length === 0 && history.missing === undefined && (
        <Text size="sm" c="dimmed">
          {t("none")}
        </Text>
      )}
      <SimpleGrid cols={{ base: 1, md: Math.min(charts.length, 2) }} spacing="lg">
        {drawn}
      </SimpleGrid>
    </Stack>
  );
}
