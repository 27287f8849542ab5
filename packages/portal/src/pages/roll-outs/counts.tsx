// A roll-out's name, and how many nodes are in each state.

import { Badge, ColorSwatch, Group, Loader, Progress, Text } from "@mantine/core";
import type { ApiRollOut, RollOutNodeState } from "@sampan/registry/schema";
import type { ReactNode } from "react";
import { useFormats } from "../../components/values.tsx";
import { percent } from "../cluster/figures.ts";
import { useText } from "./messages.ts";
import { useSupernodes } from "./supernode-alert.tsx";

export interface RollOutProps {
  readonly rollOut: ApiRollOut;
}

export const stateColors = {
  done: "green",
  pulling: "sea",
  failed: "red",
  "not-pulled": "gray",
  "not-reporting": "yellow",
} as const satisfies Record<RollOutNodeState, string>;

export function countsOf({ counts }: ApiRollOut): (readonly [RollOutNodeState, number])[] {
  return [
    ["done", counts.done],
    ["pulling", counts.pulling],
    ["failed", counts.failed],
    ["not-pulled", counts.not_pulled],
    ["not-reporting", counts.not_reporting],
  ];
}

/** It exceeds the number of connected nodes if some have left since their pull. */
export function totalOf(rollOut: ApiRollOut): number {
  return countsOf(rollOut).reduce((sum, [, count]) => sum + count, 0);
}

export function useImageName(): (rollOut: ApiRollOut) => string {
  const t = useText();
  return ({ repository, tag, digest }) => {
    const short = digest.slice(digest.indexOf(":") + 1).slice(0, 12);
    if (repository === "") return `${t("hiddenImage")} ${short}`;
    return tag === undefined ? `${repository}@${short}` : `${repository}:${tag}`;
  };
}

export function RollOutBadge({ rollOut }: RollOutProps): ReactNode {
  const t = useText();
  const { done, pulling, failed } = rollOut.counts;
  const lacksSupernode = useSupernodes()?.some(({ state }) => state !== "up");
  if (pulling > 0) return <Badge leftSection={<Loader size={10} />}>{t("inProgress")}</Badge>;
  if (failed > 0) return <Badge color="red">{t("withFailures")}</Badge>;
  if (lacksSupernode) return <Badge color="gray">{t("unknown")}</Badge>;
  if (done === 0) return <Badge color="gray">{t("nowhere")}</Badge>;
  if (done < totalOf(rollOut)) return <Badge color="gray">{t("partial")}</Badge>;
  return <Badge color="green">{t("complete")}</Badge>;
}

/** Screen readers skip it, because the figures are always next to it. */
export function CountsBar({ rollOut, size }: RollOutProps & { readonly size: number }): ReactNode {
  const total = totalOf(rollOut);
  return (
    <Progress.Root size={size} transitionDuration={400} aria-hidden>
      {countsOf(rollOut).map(([state, count]) => (
        <Progress.Section
          key={state}
          value={percent(count, total)}
          // One failure among thousands of nodes must still be visible.
          miw={count > 0 ? 4 : 0}
          color={colorOf(state)}
        />
      ))}
    </Progress.Root>
  );
}

export function CountsLegend({ rollOut }: RollOutProps): ReactNode {
  const t = useText();
  const { number } = useFormats();
  const shown = countsOf(rollOut).filter(
    ([state, count]) => count > 0 || !state.startsWith("not-"),
  );
  return (
    <Group gap="xs">
      {shown.map(([state, count]) => (
        <Group key={state} gap={6} mr="md" wrap="nowrap">
          <ColorSwatch color={colorOf(state)} size={10} withShadow={false} />
          <Text size="sm">{t(state)}</Text>
          <Text size="sm" fw={600}>
            {number(count)}
          </Text>
        </Group>
      ))}
    </Group>
  );
}

function colorOf(state: RollOutNodeState): string {
  if (state === "not-pulled") return "var(--mantine-color-default-border)";
  return `var(--mantine-color-${stateColors[state]}-${state === "done" || state === "failed" ? 8 : 3})`;
}
