// Displays the health and the disk usage of the key-value store.

import { Progress, Stack, Text } from "@mantine/core";
import type { ApiDisk } from "@sampan/registry/schema";
import type { ReactNode } from "react";
import { Stat } from "../../components/page.tsx";
import { useFormats } from "../../components/values.tsx";
import { percent } from "../cluster/figures.ts";
import type { Health } from "./health.ts";
import { useText } from "./messages.ts";

const healthColors = { healthy: "green", degraded: "orange", failing: "red" } as const;
const nearlyFullPercent = 90;

export function HealthStat({ health, hint }: { health: Health; hint: string }): ReactNode {
  const t = useText();
  const value = (
    <Text span inherit c={`var(--mantine-color-${healthColors[health]}-text)`}>
      {t(health)}
    </Text>
  );
  return <Stat label={t("health")} value={value} hint={hint} />;
}

export function DiskUsage({ disk }: { readonly disk: ApiDisk | undefined }): ReactNode {
  const t = useText();
  const { bytes } = useFormats();
  if (disk === undefined) {
    return (
      <Text size="sm" c="dimmed">
        {t("notReported")}
      </Text>
    );
  }
  const used = disk.capacity - disk.available;
  const share = percent(used, disk.capacity);
  const color = share >= nearlyFullPercent ? "red" : "sea.5";
  return (
    <Stack gap={4}>
      <Progress value={share} size={6} color={color} aria-label={t("disk")} />
      <Text size="xs" c="dimmed" className="nowrap">
        {t("diskUsage", { used: bytes(used), total: bytes(disk.capacity) })}
      </Text>
    </Stack>
  );
}
