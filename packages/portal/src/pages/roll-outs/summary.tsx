// How far a roll-out has got, and where its bytes came from.

import { Group, Paper, SimpleGrid, Stack, Text } from "@mantine/core";
import type { ReactNode } from "react";
import { Stat } from "../../components/page.tsx";
import { useFormats } from "../../components/values.tsx";
import { percent } from "../cluster/figures.ts";
import { CountsBar, CountsLegend, type RollOutProps, totalOf } from "./counts.tsx";
import { useText } from "./messages.ts";

export function Reach({ rollOut }: RollOutProps): ReactNode {
  const t = useText();
  const { number } = useFormats();
  const { counts, connected_nodes, manifests } = rollOut;
  return (
    <Paper withBorder p="md">
      <Stack gap="xs">
        <Group justify="space-between" align="baseline" style={{ rowGap: 0 }}>
          <Text fz={24} fw={600}>
            {t("reached", { done: counts.done, count: totalOf(rollOut) })}
          </Text>
          <Text size="sm" c="dimmed">
            {t("connected", { value: number(connected_nodes) })}
          </Text>
        </Group>
        <CountsBar rollOut={rollOut} size={14} />
        <CountsLegend rollOut={rollOut} />
        {manifests.length > 1 && (
          <Text size="xs" c="dimmed">
            {t("manyPlatforms", { value: manifests.length })}
          </Text>
        )}
      </Stack>
    </Paper>
  );
}

export function Bytes({ rollOut }: RollOutProps): ReactNode {
  const t = useText();
  const { bytes, number } = useFormats();
  const {
    from_peers,
    from_supernode,
    from_origin,
    direct,
    saved_by_deltas: saved = 0,
  } = rollOut.bytes;
  const received = from_peers + from_supernode + direct;
  const share = (part: number) => t("share", { share: number(percent(part, received)) });
  const copies = { copies: number(from_origin / rollOut.size), direct: bytes(direct) };
  const exact = (value: number) => (
    <data value={value} title={`${number(value)} B`}>
      {bytes(value)}
    </data>
  );
  return (
    <SimpleGrid cols={saved > 0 ? { base: 1, xs: 2, md: 4 } : { base: 1, xs: 3 }}>
      <Stat label={t("fromPeers")} value={exact(from_peers)} hint={share(from_peers)} />
      <Stat
        label={t("fromSupernodes")}
        value={exact(from_supernode)}
        hint={share(from_supernode)}
      />
      {rollOut.bytes.from_origin_incomplete ? (
        <Stat label={t("fromOrigin")} value={t("unknown")} hint={t("originMissed")} />
      ) : (
        <Stat
          label={t("fromOrigin")}
          value={exact(from_origin)}
          hint={rollOut.size > 0 && t(direct > 0 ? "direct" : "copies", copies)}
        />
      )}
      {saved > 0 && (
        <Stat
          label={t("savedByDeltas")}
          value={exact(saved)}
          hint={t("savedShare", { share: number(percent(saved, received + saved)) })}
        />
      )}
    </SimpleGrid>
  );
}
