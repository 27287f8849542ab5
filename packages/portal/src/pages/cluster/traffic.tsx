// Bars that show where the bytes that nodes received came from.

import { ColorSwatch, Group, Progress, Stack, Text } from "@mantine/core";
import type { ApiP2pTraffic } from "@sampan/registry/schema";
import type { ReactNode } from "react";
import { useFormats } from "../../components/values.tsx";
import { percent, totalBytes } from "./figures.ts";
import { useText } from "./messages.ts";

/** The hues are those of the same series in the history. */
const parts = [
  ["from_peers", "var(--mantine-color-sea-5)"],
  ["from_supernode", "var(--mantine-color-orange-6)"],
  ["from_source", "var(--mantine-color-violet-5)"],
] as const;

interface TrafficProps {
  readonly traffic: ApiP2pTraffic;
}

/** Screen readers skip it, because the figures are always next to it. */
function Bar({ traffic, size }: TrafficProps & { readonly size: number }): ReactNode {
  const total = totalBytes(traffic);
  return (
    <Progress.Root size={size} transitionDuration={400} aria-hidden>
      {parts.map(([part, color]) => (
        <Progress.Section key={part} value={percent(traffic[part], total)} color={color} />
      ))}
    </Progress.Root>
  );
}

export function TrafficChart({ traffic }: TrafficProps): ReactNode {
  const t = useText();
  const { bytes } = useFormats();
  return (
    <Stack gap="sm">
      <Bar traffic={traffic} size={18} />
      <Group gap="xs">
        {parts.map(([part, color]) => (
          <Group key={part} gap={6} mr="md" wrap="nowrap">
            <ColorSwatch color={color} size={10} withShadow={false} />
            <Text size="sm">{t(part)}</Text>
            <Text size="sm" fw={600}>
              {bytes(traffic[part])}
            </Text>
          </Group>
        ))}
      </Group>
    </Stack>
  );
}

export function TrafficCell({ traffic }: TrafficProps): ReactNode {
  const t = useText();
  const { bytes } = useFormats();
  const split = { peers: bytes(traffic.from_peers), total: bytes(totalBytes(traffic)) };
  return (
    <Stack gap={4}>
      <Bar traffic={traffic} size={6} />
      <Text size="xs" c="dimmed" className="nowrap">
        {t("trafficSplit", split)}
      </Text>
    </Stack>
  );
}
