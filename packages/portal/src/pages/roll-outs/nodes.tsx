// The nodes of a roll-out: the slowest with their reasons, and all of them by state.

import { Badge, Group, Progress, SegmentedControl, Stack, Text } from "@mantine/core";
import type { ApiRollOutNode, ApiRollOutView } from "@sampan/registry/schema";
import { Network } from "lucide-react";
import type { ReactNode } from "react";
import { usePage } from "../../api/queries.ts";
import { type Column, DataTable } from "../../components/data-table.tsx";
import { useListState } from "../../components/list-state.ts";
import { Section } from "../../components/page.tsx";
import { EmptyState } from "../../components/states.tsx";
import { Toolbar } from "../../components/toolbar.tsx";
import { NoValue, Time, useFormats } from "../../components/values.tsx";
import { useCommonText } from "../../i18n/shared-messages.ts";
import { live } from "../cluster/figures.ts";
import { countsOf, stateColors } from "./counts.tsx";
import { useText } from "./messages.ts";

interface ViewProps {
  readonly rollOut: ApiRollOutView;
}

interface NodeProps {
  readonly node: ApiRollOutNode;
}

/** More would not fit beside the chart. The table below continues in the same order. */
const slowestShownMax = 3;

export function SlowestNodes({ rollOut }: ViewProps): ReactNode {
  const t = useText();
  const { duration } = useFormats();
  const medianMs = rollOut.median_seconds * 1000;
  return (
    <Section
      title={t("slowest")}
      description={medianMs > 0 && t("median", { duration: duration(medianMs) })}
    >
      <Stack component="ol" gap="md" m={0} p={0} aria-label={t("slowest")}>
        {rollOut.slowest.slice(0, slowestShownMax).map((node) => (
          <SlowNode key={node.id} node={node} />
        ))}
      </Stack>
    </Section>
  );
}

function SlowNode({ node }: NodeProps): ReactNode {
  const t = useText();
  const { bytes, duration } = useFormats();
  const { state, reason, percent = 0, bytes_per_second: rate = 0 } = node;
  const figures = [
    ...(state === "done" ? [] : [`${percent}%`]),
    ...(rate > 0 ? [t("perSecond", { bytes: bytes(rate) })] : []),
    duration((node.duration_seconds ?? 0) * 1000),
  ];
  return (
    <Stack component="li" gap={4}>
      <Group gap="xs" justify="space-between" style={{ rowGap: 0 }}>
        <Group gap="xs" miw={0}>
          <NodeName node={node} />
          <Badge color={stateColors[state]}>{t(state)}</Badge>
        </Group>
        <Text size="sm" c="dimmed" className="nowrap">
          {figures.join(" · ")}
        </Text>
      </Group>
      {state !== "done" && (
        <Progress value={percent} size={6} color={stateColors[state]} aria-hidden />
      )}
      {reason && <Text size="sm">{t(reason)}</Text>}
    </Stack>
  );
}

/** Nodes may share a host name, so the ID is always shown. */
function NodeName({ node: { id, name, connected } }: NodeProps): ReactNode {
  const t = useText();
  return (
    <Text size="sm" fw={500} className="wrap-anywhere">
      {name}{" "}
      <Text span size="xs" c="dimmed" ff="monospace" title={id} className="nowrap">
        {id.slice(0, 12)}
      </Text>
      {!connected && (
        <Text span size="xs" c="dimmed">
          {` · ${t("offline")}`}
        </Text>
      )}
    </Text>
  );
}

export function NodesByState({ rollOut }: ViewProps): ReactNode {
  const t = useText();
  const common = useCommonText();
  const { bytes, duration, number } = useFormats();
  const list = useListState({ prefix: "nodes_" });
  const seesAll = rollOut.visible_nodes === "all";
  const asked = list.get("state");
  const states = countsOf(rollOut).filter(
    ([state, count]) => !state.startsWith("not-") || (seesAll && (count > 0 || state === asked)),
  );
  const state = states.find(([each]) => each === asked)?.[0] ?? (seesAll ? undefined : "done");
  const { page, page_size } = list.query;
  const nodes = usePage("GET /p2p/roll-outs/:id/nodes", {
    ...live,
    params: { id: rollOut.id },
    query: { page, page_size, name: list.search, ...(state && { state }) },
  });
  const choices = [
    ...(seesAll ? [{ value: "all", label: t("all") }] : []),
    ...states.map(([value, count]) => ({ value, label: `${t(value)} ${number(count)}` })),
  ];
  const columns: Column<ApiRollOutNode>[] = [
    { title: t("node"), cell: (node) => <NodeName node={node} /> },
    {
      title: common("status"),
      cell: ({ state, percent = 0 }) => (
        <Badge color={stateColors[state]}>
          {state === "pulling" ? `${t(state)} ${percent}%` : t(state)}
        </Badge>
      ),
    },
    {
      title: t("reason"),
      visibleFrom: "sm",
      width: "32%",
      cell: ({ reason }) => (reason ? t(reason) : <NoValue />),
    },
    {
      title: common("started"),
      visibleFrom: "lg",
      cell: (node) => <Time value={node.start_time} />,
    },
    {
      title: common("duration"),
      align: "right",
      visibleFrom: "md",
      cell: ({ duration_seconds: seconds }) =>
        seconds === undefined ? (
          <NoValue />
        ) : (
          <span className="nowrap">{duration(seconds * 1000)}</span>
        ),
    },
    {
      title: t("rate"),
      align: "right",
      visibleFrom: "md",
      cell: ({ bytes_per_second: rate }) =>
        rate ? (
          <span className="nowrap">{t("perSecond", { bytes: bytes(rate) })}</span>
        ) : (
          <NoValue />
        ),
    },
  ];
  return (
    <Section title={t("nodes")} bare>
      <Toolbar list={list}>
        <div className="scroll-x">
          <SegmentedControl
            aria-label={common("status")}
            data={choices}
            value={state ?? "all"}
            onChange={(value) => list.set({ state: value === "all" ? null : value })}
          />
        </div>
      </Toolbar>
      <DataTable
        label={t("nodes")}
        query={nodes}
        list={list}
        columns={columns}
        rowKey={({ id }) => id}
        empty={<EmptyState icon={Network} title={t("noNodes")} />}
      />
    </Section>
  );
}
