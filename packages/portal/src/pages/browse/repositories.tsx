// A project's first tab: its usage and its repositories.

import "./key-figures.css";
import { Badge, Box, Button, Menu, Progress, Text } from "@mantine/core";
import { selects } from "@sampan/registry/doublestar";
import type { ApiProjectSummary, ApiRepository } from "@sampan/registry/schema";
import { Package, Terminal, Trash2 } from "lucide-react";
import { type ReactNode, useState } from "react";
import { useJson, usePage } from "../../api/queries.ts";
import { useProject } from "../../api/session.ts";
import { DataTable } from "../../components/data-table.tsx";
import { Dialog } from "../../components/dialogs.tsx";
import { contains, useListState } from "../../components/list-state.ts";
import { Stat } from "../../components/page.tsx";
import { batchOf, useSelection } from "../../components/selection.ts";
import { EmptyState } from "../../components/states.tsx";
import { RowMenu, Toolbar } from "../../components/toolbar.tsx";
import { useFormats } from "../../components/values.tsx";
import { useCommonText } from "../../i18n/shared-messages.ts";
import { nameInProject } from "../artifact/artifact-queries.ts";
import { useRepositoryColumns } from "./columns.tsx";
import { DeleteRepositoriesDialog } from "./delete-repositories.tsx";
import { Instructions } from "./instructions.tsx";
import { useText } from "./messages.ts";
import { ListedSize, RepositorySize } from "./repository-size.tsx";
import { VirtualProject } from "./virtual-project.tsx";

export function RepositoriesPage(): ReactNode {
  const t = useText();
  const { project, can } = useProject();
  if (project.virtual_members) return <VirtualProject members={project.virtual_members} />;
  if (can("repository:list")) return <Repositories />;
  return (
    <EmptyState icon={Package} title={t("cannotList")}>
      {can("repository:pull") && <Instructions />}
    </EmptyState>
  );
}

function Repositories(): ReactNode {
  const t = useText();
  const common = useCommonText();
  const { project, can } = useProject();
  const list = useListState({ defaultSort: "name" });
  const repositories = usePage("GET /projects/:project/repositories", {
    params: { project: project.name },
    query: { ...list.query, q: contains("name", list.search) },
    // The first push appears while the user is looking at the instructions, and so do first sizes.
    pollWhile: ({ total, rows }) =>
      (total === 0 && list.search === "") ||
      rows.some(({ size_state }) => size_state === "unmeasured"),
  });
  const columns = useRepositoryColumns();
  const limit = useProject().limitOf("repository:delete");
  const selection = useSelection(repositories, {
    nameOf: ({ name }) => name,
    canSelect: ({ name }) =>
      limit?.some((pattern) => selects({ pattern, excludes: false })(nameInProject(name))) ?? true,
  });
  const [deleted, setDeleted] = useState<ApiRepository | "selected" | null>(null);
  if (deleted === "selected" && selection.rows.length === 0) setDeleted(null);
  const [isHelpOpen, setHelpOpen] = useState(false);
  const isProxy = Boolean(project.registry_id);
  const hasInstructions = isProxy || can("repository:push");
  const helpTitle = t(isProxy || !can("repository:push") ? "howToPull" : "howToPush");
  const isEmpty =
    repositories.data?.total === 0 && list.search === "" && !repositories.isPlaceholderData;

  const hasRepositories = Boolean(project.repo_count || repositories.data?.total);

  const empty = hasInstructions ? (
    <EmptyState
      icon={Package}
      title={t(isProxy ? "pullFirst" : "pushFirst")}
      hint={t(isProxy ? "pullFirstHint" : "pushFirstHint")}
    >
      <Instructions />
    </EmptyState>
  ) : (
    <EmptyState icon={Package} title={t("noRepositories")} hint={t("noRepositoriesHint")} />
  );
  const actionsCell = (repository: ApiRepository): ReactNode => (
    <RowMenu name={repository.name}>
      <Menu.Item
        color="red"
        leftSection={<Trash2 size={15} />}
        onClick={() => setDeleted(repository)}
      >
        {common("delete")}
      </Menu.Item>
    </RowMenu>
  );
  return (
    <>
      {can("quota:read") && (isProxy || hasRepositories) && <Usage />}
      {!isEmpty && (
        <Toolbar
          list={list}
          actions={
            can("repository:pull") && (
              <Button
                variant="default"
                leftSection={<Terminal size={16} />}
                onClick={() => setHelpOpen(true)}
              >
                {helpTitle}
              </Button>
            )
          }
        />
      )}
      <DataTable
        label={t("repositories")}
        query={repositories}
        list={list}
        columns={[
          ...columns.slice(0, 2),
          can("artifact:list") && {
            title: common("size"),
            sort: "size",
            align: "right",
            cell: (repository) => <ListedSize repository={repository} />,
          },
          can("repository:delete") &&
            !limit && {
              title: t("reclaimable"),
              align: "right",
              visibleFrom: "sm",
              cell: ({ name }) => <RepositorySize name={name} field="reclaimable_size" />,
            },
          ...columns.slice(2),
          can("repository:delete") && {
            title: common("actions"),
            align: "right",
            width: 1,
            cell: actionsCell,
          },
        ]}
        rowKey={({ name }) => name}
        empty={empty}
        selection={can("repository:delete") ? selection : undefined}
        actions={
          <Button variant="default" size="xs" c="red" onClick={() => setDeleted("selected")}>
            {t("deleteRepository", { count: selection.rows.length })}
          </Button>
        }
      />
      {isHelpOpen && (
        <Dialog title={helpTitle} size="lg" onClose={() => setHelpOpen(false)}>
          <Instructions />
        </Dialog>
      )}
      {deleted && (
        <DeleteRepositoriesDialog
          batch={deleted === "selected" ? selection : batchOf(deleted)}
          onClose={() => setDeleted(null)}
        />
      )}
    </>
  );
}

function Usage(): ReactNode {
  const t = useText();
  const { number, bytes } = useFormats();
  const { project } = useProject();
  const { data } = useJson("GET /projects/:project/summary", {
    params: { project: project.name },
    pollWhile: (summary) => summary.repo_count === 0,
  });
  const upstream = data?.registry;
  return (
    <Box className="key-figures" mb="lg">
      <Stat label={t("repositories")} value={data ? number(data.repo_count) : "—"} />
      <Stat
        label={t("storage")}
        value={data?.quota ? bytes(data.quota.used.storage) : "—"}
        hint={data?.quota ? <QuotaBar quota={data.quota} /> : "\u00a0"}
      />
      {upstream && (
        <Stat
          label={t("upstreamRegistry")}
          value={
            <Text inherit truncate>
              {upstream.name}
            </Text>
          }
          hint={
            <span className="wrap-anywhere">
              {upstream.url}{" "}
              {upstream.status === "unhealthy" && <Badge color="red">{t("unhealthy")}</Badge>}
            </span>
          }
        />
      )}
    </Box>
  );
}

function QuotaBar({ quota }: { quota: NonNullable<ApiProjectSummary["quota"]> }): ReactNode {
  const t = useText();
  const { number, bytes } = useFormats();
  if (quota.hard.storage <= 0) return t("noQuota");
  const percent = (100 * quota.used.storage) / quota.hard.storage;
  const color = percent >= 95 ? "red" : percent >= 80 ? "orange" : undefined;
  return (
    <>
      {t("ofQuota", { percent: number(percent), quota: bytes(quota.hard.storage) })}
      <Progress
        value={Math.min(percent, 100)}
        color={color}
        size="sm"
        mt={4}
        aria-label={t("quota")}
      />
    </>
  );
}
