// The layers of an artifact with their sizes. For an image, each has the build step that made it.

import { Group, Progress, Text } from "@mantine/core";
import { artifactParams, artifactRoute } from "@sampan/registry/api";
import { Layers } from "lucide-react";
import type { ReactNode } from "react";
import { useJson } from "../../api/queries.ts";
import { LocalTable } from "../../components/data-table.tsx";
import { useListState } from "../../components/list-state.ts";
import { EmptyState, ErrorAlert, Loaded, LoadingState } from "../../components/states.tsx";
import { ShortDigest, Time, useFormats } from "../../components/values.tsx";
import { useCommonText } from "../../i18n/shared-messages.ts";
import { Muted } from "./artifact-badges.tsx";
import { type BuildStep, buildSteps } from "./artifact-facts.ts";
import { type ArtifactProps, useJsonAddition } from "./artifact-queries.ts";
import { useText } from "./messages.ts";

export function LayersTab({ repository, artifact }: ArtifactProps): ReactNode {
  const params = artifactParams(repository, artifact.digest);
  const hasHistory = artifact.addition_links?.["build_history"] !== undefined;
  const layers = useJson(`GET ${artifactRoute}/layers`, { params });
  const history = useJsonAddition({ repository, artifact }, "build_history", hasHistory);
  if (history.isLoading) return <LoadingState />;
  return (
    <>
      <ErrorAlert error={history.error} />
      <Loaded query={layers}>
        {(all) => <Steps steps={buildSteps(history.data ?? [], all)} hasHistory={hasHistory} />}
      </Loaded>
    </>
  );
}

function Steps({ steps, hasHistory }: { steps: BuildStep[]; hasHistory: boolean }): ReactNode {
  const t = useText();
  const common = useCommonText();
  const { bytes } = useFormats();
  const list = useListState({ defaultSort: "step" });
  const sizeOf = ({ layer }: BuildStep): number => layer?.size ?? 0;
  const largest = steps.reduce((size, step) => Math.max(size, sizeOf(step)), 1);
  const sorted = list.sort.endsWith("size")
    ? steps.toSorted((a, b) => sizeOf(a) - sizeOf(b))
    : steps;
  const size = ({ layer }: BuildStep): ReactNode =>
    layer === undefined ? (
      <Muted>—</Muted>
    ) : (
      <Group gap="sm" wrap="nowrap" justify="flex-end">
        <span className="nowrap">{bytes(layer.size)}</span>
        <Progress
          w={80}
          size="sm"
          visibleFrom="sm"
          aria-hidden
          value={(100 * layer.size) / largest}
        />
      </Group>
    );
  const content = ({ command, layer }: BuildStep): ReactNode => (
    <Text
      ff="monospace"
      fz={13}
      miw={140}
      c={layer ? undefined : "dimmed"}
      className="wrap-anywhere"
    >
      {command || layer?.title || layer?.media_type}
    </Text>
  );
  return (
    <LocalTable
      label={t("layers")}
      list={list}
      rows={list.sort.startsWith("-") ? sorted.toReversed() : sorted}
      rowKey={(step) => step.position}
      empty={<EmptyState icon={Layers} title={t("noLayers")} />}
      columns={[
        { title: "#", sort: "step", width: 60, cell: (step) => <Muted>{step.position}</Muted> },
        { title: t(hasHistory ? "buildStep" : "content"), cell: content },
        {
          title: t("digest"),
          visibleFrom: "md",
          cell: ({ layer }) => layer && <ShortDigest digest={layer.digest} />,
        },
        hasHistory && {
          title: t("built"),
          visibleFrom: "lg",
          cell: (step) => <Time value={step.created} />,
        },
        { title: common("size"), sort: "size", align: "right", cell: size },
      ]}
    />
  );
}
