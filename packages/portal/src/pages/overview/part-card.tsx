// One part on the overview. Each card has its own requests, so a part that hangs delays no other.

import {
  Anchor,
  Badge,
  Group,
  Paper,
  SimpleGrid,
  Skeleton,
  Stack,
  Text,
  Title,
} from "@mantine/core";
import type { ReplyOf } from "@sampan/registry/api";
import type { ApiHealthFinding, ApiHealthReport, HistoryPart } from "@sampan/registry/schema";
import { type UseQueryResult, useQuery } from "@tanstack/react-query";
import type { ReactNode } from "react";
import { Link } from "react-router";
import { isRejected, noSessionRenewal, requestAny } from "../../api/client.ts";
import { describeError, keyOf } from "../../api/queries.ts";
import { useCheckTitle } from "../health/check-titles.ts";
import { healthLink, useHealthReport } from "../health/report.ts";
import { statusColors } from "../health/status.tsx";
import { HistoryChart } from "../history/history-charts.tsx";
import { conditionOf, type PartState } from "./condition.ts";
import { useText } from "./messages.ts";

export interface Summary {
  readonly state: PartState;
  readonly note?: string | undefined;
  readonly figures?: readonly (readonly [label: string, value: string, hint?: string])[];
}

interface PartCardProps<Status> {
  readonly part: HistoryPart;
  readonly status: UseQueryResult<Status>;
  readonly summarize: (status: Status) => Summary;
  readonly links: readonly (readonly [label: string, to: string])[];
}

const pollMs = 10_000;
/** The registry itself waits 5 s for a supernode or PD. */
const timeoutMs = 8_000;
const titlesMax = 2;
const colors = {
  ...statusColors,
  absent: "gray",
  silent: "red",
  checking: "gray",
  unchecked: "gray",
} as const;

/** A failure shows at once, without retries, and the next poll clears it. */
export function usePartStatus<E extends "GET /statistics" | "GET /system/p2p" | "GET /system/kv">(
  endpoint: E,
): UseQueryResult<ReplyOf<E>> {
  return useQuery({
    queryKey: [
      keyOf<"GET /statistics" | "GET /system/p2p" | "GET /system/kv">(endpoint),
      "overview",
    ],
    retry: false,
    refetchInterval: ({ state }) => !isRejected(state.error) && pollMs,
    async queryFn({ signal: cancelled }) {
      const signal = AbortSignal.any([cancelled, AbortSignal.timeout(timeoutMs)]);
      return (await requestAny(endpoint, { headers: noSessionRenewal, signal })).json();
    },
  });
}

export function PartCard<Status>({
  part,
  status,
  summarize,
  links,
}: PartCardProps<Status>): ReactNode {
  const t = useText();
  const health = useHealthReport();
  let summary: Summary | undefined;
  if (status.error !== null) {
    const note = status.error.name === "TimeoutError" ? t("timedOut") : describeError(status.error);
    summary = { state: "silent", note };
  } else if (status.data !== undefined) summary = summarize(status.data);
  const { state, findings } = conditionOf(
    part,
    summary?.state ?? "ok",
    health.data?.findings ?? [],
  );
  // A part is called healthy only if both its status and its checks are known.
  const unknown = health.isError ? "unchecked" : "checking";
  const shown = state === "ok" && !(summary && health.isSuccess) ? unknown : state;
  return (
    <Paper component="section" aria-label={t(part)} withBorder p="md">
      <SimpleGrid cols={{ base: 1, sm: 2 }} spacing="lg">
        <Stack gap="xs" miw={0} className="wrap-anywhere">
          <Group gap="sm">
            <Title order={2}>{t(part)}</Title>
            <Badge color={colors[shown]}>{t(shown)}</Badge>
          </Group>
          {summary === undefined && (
            <Skeleton h={52} role="status" aria-busy aria-label={t("checking")} />
          )}
          {summary?.figures && <Figures figures={summary.figures} />}
          {summary?.note && <Text size="sm">{summary.note}</Text>}
          {health.data && findings.length > 0 && (
            <Findings report={health.data} findings={findings} />
          )}
          <Group gap="md" fz="sm" mt="auto">
            {links.map(([label, to]) => (
              <Anchor key={to} component={Link} to={to}>
                {label}
              </Anchor>
            ))}
          </Group>
        </Stack>
        <div style={{ minWidth: 0 }}>{state !== "absent" && <HistoryChart part={part} />}</div>
      </SimpleGrid>
    </Paper>
  );
}

function Figures({ figures }: Required<Pick<Summary, "figures">>): ReactNode {
  return (
    <SimpleGrid component="dl" cols={3} m={0} spacing="xs">
      {figures.map(([label, value, hint]) => (
        <div key={label}>
          <Text component="dt" size="sm" c="dimmed">
            {label}
          </Text>
          <Text component="dd" fz={{ base: 17, sm: 22 }} fw={600}>
            {value}
          </Text>
          {hint && (
            <Text component="dd" size="xs" c="dimmed">
              {hint}
            </Text>
          )}
        </div>
      ))}
    </SimpleGrid>
  );
}

interface FindingsProps {
  readonly report: ApiHealthReport;
  readonly findings: readonly ApiHealthFinding[];
}

function Findings({ report, findings }: FindingsProps): ReactNode {
  const t = useText();
  const titleOf = useCheckTitle(report);
  const titles = [...new Set(findings.map(({ check }) => titleOf(check)))];
  const more =
    titles.length > titlesMax ? [t("moreFindings", { count: titles.length - titlesMax })] : [];
  return (
    <Anchor component={Link} to={healthLink} c="inherit" underline="always" fz="sm">
      {[...titles.slice(0, titlesMax), ...more].join(" · ")}
    </Anchor>
  );
}
