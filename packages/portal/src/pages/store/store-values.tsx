// Displays the disk usage and the shares of the key-value store's parts.

import { Group, Progress, Stack, Text } from "@mantine/core";
import type { ApiDisk } from "@sampan/registry/schema";
import type { ReactNode } from "react";
import { CopyLine } from "../../components/code.tsx";
import { useFormats } from "../../components/values.tsx";
import { percent } from "../cluster/figures.ts";
import { useText } from "./messages.ts";

const nearlyFullPercent = 90;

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

export interface ShareProps {
  readonly value: number;
  /** The value that fills the bar. */
  readonly highest: number;
  readonly text: string;
}

/** A figure with a bar, so that an imbalance between rows stands out. */
export function Share({ value, highest, text }: ShareProps): ReactNode {
  return (
    <Group gap="xs" wrap="nowrap" justify="flex-end" className="nowrap">
      {text}
      <Progress
        value={percent(value, highest)}
        size={6}
        w={80}
        color="sea.5"
        visibleFrom="sm"
        aria-hidden
      />
    </Group>
  );
}

/** A command to copy, below a line that says what it does. */
export function Command({ label, text }: { label: string; text: string }): ReactNode {
  return (
    <Stack gap={4}>
      <Text size="sm">{label}</Text>
      <CopyLine text={text} />
    </Stack>
  );
}
