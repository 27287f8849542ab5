// The two lists of a repository: one row per tag, and one row per digest.

import { Anchor, Box, Checkbox, Group, NativeSelect, Select, Text } from "@mantine/core";
import { repositoryParams, repositoryRoute } from "@sampan/registry/api";
import {
  type ApiArtifact,
  type ApiRepositoryTag,
  type ApiTag,
  modelType,
} from "@sampan/registry/schema";
import { Package, SearchX, Tag } from "lucide-react";
import { type ReactNode, useState } from "react";
import { Link } from "react-router";
import { usePage } from "../../api/queries.ts";
import { useProject, useSession } from "../../api/session.ts";
import { CopyButton, CopyLine } from "../../components/code.tsx";
import { type Column, DataTable } from "../../components/data-table.tsx";
import { contains, type ListState, useListState } from "../../components/list-state.ts";
import { EmptyState } from "../../components/states.tsx";
import { Toolbar } from "../../components/toolbar.tsx";
import { ShortDigest, Time, useFormats } from "../../components/values.tsx";
import { useCommonText } from "../../i18n/shared-messages.ts";
import { artifactLink } from "../../links.ts";
import { RunningBadge } from "../running/running-badge.tsx";
import { ScanSummary } from "../security/findings/scan-summary.tsx";
import { ActionDialog, ArtifactMenu, type OpenAction } from "./artifact-actions.tsx";
import {
  ImmutableMark,
  Kind,
  KindAndVariants,
  Labels,
  SignedState,
  TagBadges,
} from "./artifact-badges.tsx";
import { isScannable } from "./artifact-facts.ts";
import {
  artifactDetails,
  isBeingScanned,
  useAvailableLabels,
  usePullCommands,
} from "./artifact-queries.ts";
import { useText } from "./messages.ts";
import { useArtifactSelection } from "./selection-actions.tsx";

interface Props {
  readonly repository: string;
}

interface RowContent {
  readonly artifact: ApiArtifact;
  readonly tag?: ApiTag;
}

export function TagList({ repository }: Props): ReactNode {
  const t = useText();
  const list = useListState({ defaultSort: "-push_time" });
  const label = labelOf(list);
  const q = allOf(contains("name", list.search), label && `label_id=${label}`);
  const query = usePage(`GET ${repositoryRoute}/tags`, {
    params: repositoryParams(repository),
    query: { ...list.query, ...artifactDetails, q },
    pollWhile: ({ rows }) => rows.some(({ artifact }) => isBeingScanned(artifact)),
  });
  const selected = useArtifactSelection(repository, query);
  const [action, setAction] = useState<OpenAction | null>(null);
  const columns = useColumns(repository, query.data?.rows, setAction, (tag) => ({
    artifact: tag.artifact,
    tag,
  }));
  const name = ({ name, immutable, artifact }: ApiRepositoryTag): ReactNode => (
    <>
      <Group gap={6} miw={110}>
        <Anchor
          component={Link}
          to={`${artifactLink(repository, artifact.digest)}?tag=${name}`}
          fw={600}
          className="wrap-anywhere"
        >
          {name}
        </Anchor>
        {immutable && <ImmutableMark />}
        <RunningBadge running={artifact.running} />
        <Labels artifact={artifact} />
      </Group>
      <Text size="xs" c="dimmed">
        <ShortDigest digest={artifact.digest} />
      </Text>
    </>
  );
  return (
    <>
      <Toolbar list={list} placeholder={t("filterByTag")}>
        <LabelFilter list={list} />
      </Toolbar>
      <DataTable
        {...selected.table}
        label={t("tags")}
        query={query}
        list={list}
        rowKey={(tag) => tag.name}
        columns={[{ title: t("tag"), sort: "name", cell: name }, ...columns]}
        empty={
          q === "" ? (
            <EmptyState icon={Tag} title={t("noTags")} hint={t("noTagsHint")}>
              <PushCommand repository={repository} />
            </EmptyState>
          ) : (
            <NoMatches />
          )
        }
      />
      {selected.dialog}
      <ActionDialog repository={repository} action={action} onClose={() => setAction(null)} />
    </>
  );
}

export function DigestList({ repository }: Props): ReactNode {
  const t = useText();
  const list = useListState({ defaultSort: "-push_time" });
  const label = labelOf(list);
  const type = typeOf(list);
  const isUntagged = list.get("untagged") === "true";
  const q = allOf(
    contains("digest", list.search),
    label && `labels=${label}`,
    type && `type=${type}`,
    isUntagged ? "tags=nil" : "",
  );
  const query = usePage(`GET ${repositoryRoute}/artifacts`, {
    params: repositoryParams(repository),
    query: { ...list.query, ...artifactDetails, q },
    pollWhile: ({ rows }) => rows.some(isBeingScanned),
  });
  const selected = useArtifactSelection(repository, query);
  const [action, setAction] = useState<OpenAction | null>(null);
  const columns = useColumns(repository, query.data?.rows, setAction, (artifact) => ({ artifact }));
  const name = (artifact: ApiArtifact): ReactNode => (
    <>
      <Group gap={6} mb={2}>
        <Anchor component={Link} to={artifactLink(repository, artifact.digest)} fw={600}>
          <ShortDigest digest={artifact.digest} />
        </Anchor>
        <RunningBadge running={artifact.running} />
        <Labels artifact={artifact} />
      </Group>
      {artifact.tags ? (
        <TagBadges tags={artifact.tags} max={3} />
      ) : (
        <Text size="xs" c="dimmed">
          {t("untagged")}
        </Text>
      )}
    </>
  );
  return (
    <>
      <Toolbar list={list} placeholder={t("filterByDigest")}>
        <KindFilter list={list} />
        <LabelFilter list={list} />
        <Checkbox
          ml={4}
          label={t("onlyUntagged")}
          checked={isUntagged}
          onChange={() => list.set({ untagged: isUntagged ? null : "true" })}
        />
      </Toolbar>
      <DataTable
        {...selected.table}
        label={t("digests")}
        query={query}
        list={list}
        rowKey={(artifact) => artifact.digest}
        columns={[{ title: t("digest"), cell: name }, ...columns]}
        empty={
          q === "" ? (
            <EmptyState icon={Package} title={t("noArtifacts")} hint={t("noArtifactsHint")}>
              <PushCommand repository={repository} />
            </EmptyState>
          ) : (
            <NoMatches />
          )
        }
      />
      {selected.dialog}
      <ActionDialog repository={repository} action={action} onClose={() => setAction(null)} />
    </>
  );
}

/** The columns that both lists have. */
function useColumns<Row>(
  repository: string,
  rows: readonly Row[] | undefined,
  onOpen: (action: OpenAction) => void,
  contentOf: (row: Row) => RowContent,
): Column<Row>[] {
  const t = useText();
  const common = useCommonText();
  const { bytes } = useFormats();
  const commandsOf = usePullCommands(repository);
  const hasScans = rows?.some((row) => isScannable(contentOf(row).artifact)) ?? false;
  const actions = ({ artifact, tag }: RowContent): ReactNode => {
    const [{ command }] = commandsOf(artifact, tag?.name ?? artifact.digest);
    return (
      <Group gap={0} justify="flex-end" wrap="nowrap">
        <CopyButton text={command} label={t("copyPullCommand")} />
        <ArtifactMenu repository={repository} artifact={artifact} tag={tag} onOpen={onOpen} />
      </Group>
    );
  };
  const columns: (Column<RowContent> | false)[] = [
    {
      title: t("kind"),
      visibleFrom: hasScans ? "lg" : undefined,
      cell: ({ artifact }) => <KindAndVariants artifact={artifact} />,
    },
    {
      title: common("size"),
      sort: "size",
      align: "right",
      visibleFrom: "sm",
      cell: ({ artifact }) => <span className="nowrap">{bytes(artifact.size)}</span>,
    },
    hasScans && {
      title: t("vulnerabilities"),
      cell: ({ artifact }) => <ScanOrKind artifact={artifact} />,
    },
    {
      title: t("signature"),
      visibleFrom: "md",
      cell: ({ artifact }) => <SignedState artifact={artifact} />,
    },
    {
      title: t("pushed"),
      sort: "push_time",
      visibleFrom: "sm",
      cell: ({ artifact, tag }) => <Time value={(tag ?? artifact).push_time} />,
    },
    {
      title: t("pulled"),
      sort: "pull_time",
      visibleFrom: "xl",
      cell: ({ artifact, tag }) => <Time value={(tag ?? artifact).pull_time} />,
    },
    { title: common("actions"), align: "right", cell: actions },
  ];
  return columns
    .filter((column) => column !== false)
    .map((column) => ({ ...column, cell: (row) => column.cell(contentOf(row)) }));
}

/** If the screen has no room for the kind's column, rows that cannot be scanned show it here. */
function ScanOrKind({ artifact }: RowContent): ReactNode {
  if (isScannable(artifact)) return <ScanSummary artifact={artifact} />;
  return (
    <>
      <Box visibleFrom="lg">
        <ScanSummary artifact={artifact} />
      </Box>
      <Text inherit truncate maw={200} c="dimmed" hiddenFrom="lg">
        <Kind artifact={artifact} />
      </Text>
    </>
  );
}

function allOf(...conditions: string[]): string {
  return conditions.filter((condition) => condition !== "").join(",");
}

/** The id of the label to filter by, or "". */
function labelOf(list: ListState): string {
  return /^\d+$/.exec(list.get("label"))?.[0] ?? "";
}

function LabelFilter({ list }: { readonly list: ListState }): ReactNode {
  const t = useText();
  const { labels } = useAvailableLabels();
  if (labels.length === 0) return null;
  return (
    <Select
      w={180}
      searchable
      clearable
      aria-label={t("filterByLabel")}
      placeholder={t("anyLabel")}
      clearButtonProps={{ "aria-label": t("anyLabel") }}
      data={labels.map(({ id, name }) => ({ value: String(id), label: name }))}
      value={labelOf(list) || null}
      onChange={(label) => list.set({ label })}
    />
  );
}

const kinds = { IMAGE: "kindImage", CHART: "kindChart", [modelType]: "kindModel" } as const;

/** The artifact type to filter by, or "". */
function typeOf(list: ListState): string {
  return Object.keys(kinds).find((type) => type === list.get("type")) ?? "";
}

function KindFilter({ list }: { readonly list: ListState }): ReactNode {
  const t = useText();
  const options = Object.entries(kinds).map(([value, name]) => ({ value, label: t(name) }));
  return (
    <NativeSelect
      aria-label={t("filterByKind")}
      data={[{ value: "", label: t("anyKind") }, ...options]}
      value={typeOf(list)}
      onChange={(event) => list.set({ type: event.currentTarget.value })}
    />
  );
}

function NoMatches(): ReactNode {
  const common = useCommonText();
  return <EmptyState icon={SearchX} title={common("noMatches")} hint={common("noMatchesHint")} />;
}

function PushCommand({ repository }: Props): ReactNode {
  const { registryHost } = useSession();
  const { project, can } = useProject();
  if (!can("repository:push") || project.registry_id) return null;
  return <CopyLine text={`docker push ${registryHost}/${repository}:TAG`} />;
}
