// One finding: what is wrong, where, since when, and how to fix it.

import { Button, Group, Paper, Stack, Text, Title } from "@mantine/core";
import type { ApiHealthFinding } from "@sampan/registry/schema";
import { ArrowRight, BellOff } from "lucide-react";
import type { ReactNode } from "react";
import { Link } from "react-router";
import { consolePart } from "../../api/console.ts";
import { useNow } from "../../components/clock.ts";
import { useFormats } from "../../components/values.tsx";
import { returnPath } from "../account/return-path.ts";
import { useText } from "./messages.ts";
import { Remedy } from "./remedy.tsx";
import { StatusIcon } from "./status.tsx";

interface FindingCardProps {
  readonly finding: ApiHealthFinding;
  readonly title: string;
  readonly onMute: (finding: ApiHealthFinding) => void;
}

export function FindingCard({ finding, title, onMute }: FindingCardProps): ReactNode {
  const t = useText();
  const { check, severity, object, message, remedy, page, since, registry, mute } = finding;
  const { dateTime, relative } = useFormats();
  const now = useNow();
  const facts = [
    check,
    t("since", { time: dateTime(new Date(since)) }),
    finding.checked && t("lastChecked", { time: relative(new Date(finding.checked), now) }),
    registry && t("registry", { registry }),
  ].filter(Boolean);
  return (
    <Paper component="article" withBorder p="md" aria-label={`${title}: ${object}`}>
      <Stack gap={6} className="wrap-anywhere">
        <Group gap="2px 12px">
          <Group gap="xs" wrap="nowrap">
            <StatusIcon status={severity} />
            <Title order={3}>{title}</Title>
          </Group>
          <Text size="sm" c="dimmed">
            {object}
          </Text>
        </Group>
        <Text size="sm" lang="en">
          {message}
        </Text>
        <Text size="sm" lh={1.7}>
          <strong>{t("remedy")}</strong>
          <span lang="en">
            <Remedy text={remedy} />
          </span>
        </Text>
        <Group justify="space-between" gap="xs">
          <Text size="xs" c="dimmed">
            {facts.join(" · ")}
          </Text>
          <Group gap="xs">
            {page !== undefined && (
              <Button
                component={Link}
                to={returnPath(page)}
                variant="light"
                size="xs"
                rightSection={<ArrowRight size={14} />}
              >
                {t("openPage")}
              </Button>
            )}
            {mute === undefined && consolePart === null && (
              <Button
                variant="default"
                size="xs"
                leftSection={<BellOff size={14} />}
                onClick={() => onMute(finding)}
              >
                {t("mute")}
              </Button>
            )}
          </Group>
        </Group>
      </Stack>
    </Paper>
  );
}
