// /admin/p2p: the supernodes, with their traffic, downloads and nodes.

import { Alert, Button, Paper, SimpleGrid, Stack, Text } from "@mantine/core";
import type { ApiP2pStatus, ApiP2pTotals } from "@sampan/registry/schema";
import { Flame, Network, Plus, Unplug } from "lucide-react";
import { type ReactNode, useState } from "react";
import { Link } from "react-router";
import { consolePart } from "../../api/console.ts";
import { useJson } from "../../api/queries.ts";
import { CopyLine } from "../../components/code.tsx";
import { Dialog } from "../../components/dialogs.tsx";
import { PageHeader, Section, Stat } from "../../components/page.tsx";
import { EmptyState, Loaded } from "../../components/states.tsx";
import { useFormats } from "../../components/values.tsx";
import { HistoryCharts } from "../history/history-charts.tsx";
import { useText as useActionText } from "./action-messages.ts";
import { DownloadsTable } from "./downloads-table.tsx";
import { EvictedTable } from "./evicted-table.tsx";
import { type EvictionChange, EvictionDialog } from "./eviction-dialog.tsx";
import { live, percent, totalBytes } from "./figures.ts";
import { JoinSteps } from "./join-steps.tsx";
import { useText } from "./messages.ts";
import { NodesTable } from "./nodes-table.tsx";
import { PreheatDialog } from "./preheat-dialog.tsx";
import { SupernodesTable } from "./supernodes-table.tsx";
import { TrafficChart } from "./traffic.tsx";

export function P2pPage(): ReactNode {
  const t = useText();
  const actionText = useActionText();
  const status = useJson("GET /system/p2p", live);
  const [dialog, setDialog] = useState<"preheat" | "add" | null>(null);
  const close = () => setDialog(null);
  const address = status.data?.supernodes?.find((each) => each.status)?.status?.address;
  const actions = (
    <>
      <Button component={Link} to="/admin/roll-outs" variant="subtle">
        {actionText("rollOuts")}
      </Button>
      {consolePart === null && (
        <>
          <Button
            variant="default"
            leftSection={<Flame size={15} />}
            onClick={() => setDialog("preheat")}
          >
            {actionText("preheat")}
          </Button>
          <Button leftSection={<Plus size={16} />} onClick={() => setDialog("add")}>
            {t("addNode")}
          </Button>
        </>
      )}
    </>
  );
  return (
    <>
      <PageHeader
        title={t("p2pTitle")}
        description={t("p2pDescription")}
        actions={address && actions}
      />
      <Loaded query={status}>{(data) => <Swarm {...data} address={address} />}</Loaded>
      {dialog === "add" && (
        <Dialog title={t("addNode")} size="lg" onClose={close}>
          <JoinSteps address={address ?? "SUPERNODE"} />
        </Dialog>
      )}
      {dialog === "preheat" && <PreheatDialog onClose={close} />}
    </>
  );
}

function NoSupernode(): ReactNode {
  const t = useText();
  return (
    <Paper withBorder>
      <EmptyState icon={Unplug} title={t("noSupernode")} hint={t("noSupernodeHint")}>
        <Stack gap="xs" w="100%" maw={460}>
          <CopyLine text="sampan up --supernode-listen auto" />
          <Text size="sm" c="dimmed" ta="center" mt="sm">
            {t("standaloneHint")}
          </Text>
          <CopyLine text="--supernode-urls http://HOST:8003 --preheat-token-file FILE" />
        </Stack>
      </EmptyState>
    </Paper>
  );
}

function Swarm({
  supernodes = [],
  totals,
  address,
}: ApiP2pStatus & { address?: string }): ReactNode {
  const t = useText();
  const [change, setChange] = useState<EvictionChange | null>(null);
  const onChange = consolePart === null ? setChange : undefined;
  if (supernodes.length === 0) return <NoSupernode />;
  const unread = supernodes.filter(({ state }) => state !== "up").length;
  const hasNodes = totals && totals.connected_nodes + totals.disconnected_nodes + totals.blobs > 0;
  return (
    <Stack gap="lg">
      {unread > 0 && (
        <Alert color="yellow" icon={<Unplug size={18} />}>
          {t("unread", { unread, total: supernodes.length })}
        </Alert>
      )}
      {hasNodes && <Overview totals={totals} />}
      <SupernodesTable supernodes={supernodes} />
      {hasNodes && <DownloadsTable />}
      {hasNodes && <NodesTable onChange={onChange} />}
      {!hasNodes && address && (
        <Paper withBorder>
          <EmptyState icon={Network} title={t("noNodes")} hint={t("noNodesHint")}>
            <JoinSteps address={address} />
          </EmptyState>
        </Paper>
      )}
      {onChange && <EvictedTable onChange={onChange} />}
      <HistoryCharts part="swarm" />
      {change && <EvictionDialog {...change} onClose={() => setChange(null)} />}
    </Stack>
  );
}

function Overview({ totals }: { readonly totals: ApiP2pTotals }): ReactNode {
  const t = useText();
  const format = useFormats();
  const traffic = totals.received_bytes;
  const total = totalBytes(traffic);
  const share = (bytes: number): string =>
    t("shareOfTraffic", { share: `${format.number(percent(bytes, total))}%` });
  return (
    <Stack gap="lg">
      <SimpleGrid cols={{ base: 2, md: 4 }}>
        <Stat
          label={t("connectedNodes")}
          value={format.number(totals.connected_nodes)}
          hint={t("disconnectedCount", { value: format.number(totals.disconnected_nodes) })}
        />
        <Stat
          label={t("activeDownloads")}
          value={format.number(totals.active_downloads)}
          hint={t("blobCount", { count: totals.blobs })}
        />
        <Stat
          label={t("fromPeers")}
          value={format.bytes(traffic.from_peers)}
          hint={share(traffic.from_peers)}
        />
        <Stat
          label={t("fromOrigin")}
          value={totals.origin_bytes === undefined ? "—" : format.bytes(totals.origin_bytes)}
          hint={t(totals.origin_bytes === undefined ? "originUnknown" : "originHint")}
        />
      </SimpleGrid>
      <Section title={t("traffic")} description={t("trafficDescription")}>
        <TrafficChart traffic={traffic} />
      </Section>
    </Stack>
  );
}
