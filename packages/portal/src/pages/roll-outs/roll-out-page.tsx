// /admin/roll-outs/ID: whether an image has reached every node, and which node is slow.

import { Paper, SimpleGrid, Stack } from "@mantine/core";
import type { ApiRollOutView } from "@sampan/registry/schema";
import { SearchX } from "lucide-react";
import type { ReactNode } from "react";
import { useParams } from "react-router";
import { ApiError } from "../../api/client.ts";
import { useJson } from "../../api/queries.ts";
import { TimeChart } from "../../components/chart.tsx";
import { PageHeader } from "../../components/page.tsx";
import { EmptyState, Loaded } from "../../components/states.tsx";
import { ShortDigest, Time, useFormats } from "../../components/values.tsx";
import { useCommonText } from "../../i18n/shared-messages.ts";
import { live } from "../cluster/figures.ts";
import { RollOutBadge, useImageName } from "./counts.tsx";
import { useText } from "./messages.ts";
import { NodesByState, SlowestNodes } from "./nodes.tsx";
import { Bytes, Reach } from "./summary.tsx";
import { SupernodeAlert } from "./supernode-alert.tsx";

export function RollOutPage(): ReactNode {
  const t = useText();
  const common = useCommonText();
  const { bytes } = useFormats();
  const nameOf = useImageName();
  const { id = "" } = useParams();
  const query = useJson("GET /p2p/roll-outs/:id", { ...live, params: { id } });
  const isGone = query.error instanceof ApiError && query.error.status === 404;
  const rollOut = isGone ? undefined : query.data;
  return (
    <>
      <PageHeader
        title={rollOut ? nameOf(rollOut) : t("title")}
        parents={[{ label: t("title"), to: "/admin/roll-outs" }]}
        badges={rollOut && <RollOutBadge rollOut={rollOut} />}
        description={
          rollOut && (
            <span className="wrap-anywhere">
              {rollOut.registry && `${rollOut.registry} · `}
              <ShortDigest digest={rollOut.digest} /> · {bytes(rollOut.size)} · {common("started")}{" "}
              <Time value={rollOut.start_time} />
            </span>
          )
        }
      />
      <SupernodeAlert />
      {isGone ? (
        <Paper withBorder>
          <EmptyState icon={SearchX} title={t("notFound")} hint={t("notFoundHint")} />
        </Paper>
      ) : (
        <Loaded query={query}>{(data) => <RollOut rollOut={data} />}</Loaded>
      )}
    </>
  );
}

function RollOut({ rollOut }: { readonly rollOut: ApiRollOutView }): ReactNode {
  const t = useText();
  const { progress } = rollOut;
  const hasSlowest = rollOut.slowest.length > 0;
  return (
    <Stack gap="md">
      <Reach rollOut={rollOut} />
      <SimpleGrid cols={{ base: 1, md: hasSlowest ? 2 : 1 }}>
        {hasSlowest && <SlowestNodes rollOut={rollOut} />}
        <Paper withBorder p="lg">
          <TimeChart
            title={t("nodesOverTime")}
            unit="count"
            startMs={Date.parse(progress.start_time)}
            stepMs={progress.step_seconds * 1000}
            series={[
              { label: t("done"), values: progress.done, color: "green" },
              { label: t("pulling"), values: progress.pulling, color: "sea" },
              { label: t("failed"), values: progress.failed, color: "red" },
            ]}
          />
        </Paper>
      </SimpleGrid>
      <Bytes rollOut={rollOut} />
      <NodesByState rollOut={rollOut} />
    </Stack>
  );
}
