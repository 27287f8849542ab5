// The list of projects, which is the portal's first page.

import { useStorageAge } from "../../components/storage-age.ts";
import "./key-figures.css";
import { Box, Button, SegmentedControl } from "@mantine/core";
import { visibilities } from "@sampan/registry/schema";
import { FolderOpen, Plus, SearchX } from "lucide-react";
import { type ReactNode, useState } from "react";
import { useJson, usePage } from "../../api/queries.ts";
import { useSession } from "../../api/session.ts";
import { DataTable } from "../../components/data-table.tsx";
import { useListState } from "../../components/list-state.ts";
import { PageHeader, Stat } from "../../components/page.tsx";
import { EmptyState } from "../../components/states.tsx";
import { Toolbar } from "../../components/toolbar.tsx";
import { useFormats } from "../../components/values.tsx";
import { useCommonText } from "../../i18n/shared-messages.ts";
import { useProjectColumns } from "./columns.tsx";
import { useText } from "./messages.ts";
import { NewProjectDialog } from "./new-project.tsx";

export function ProjectsPage(): ReactNode {
  const t = useText();
  const common = useCommonText();
  const { user, isAdmin, info } = useSession();
  const list = useListState({ defaultSort: "name" });
  const visibility = visibilities.find((name) => name === list.get("visibility"));
  const projects = usePage("GET /projects", {
    query: {
      ...list.query,
      name: list.search.trim().slice(0, 255),
      public: visibility && visibility === "public",
      q: visibility && `internal=${visibility === "internal"}`,
    },
  });
  const columns = useProjectColumns();
  const [isCreating, setCreating] = useState(false);
  const isVisitor = user === null && !isAdmin;
  const canCreate = isAdmin || info.project_creation_restriction === "everyone";

  const emptyState = (): { title: string; hint: string } => {
    if (visibility) return { title: common("noMatches"), hint: common("noMatchesHint") };
    if (isVisitor) return { title: t("noPublicProjects"), hint: t("noPublicProjectsHint") };
    return { title: t("noProjects"), hint: t(canCreate ? "noProjectsCreate" : "noProjectsAsk") };
  };
  return (
    <>
      <PageHeader
        title={t("projects")}
        description={t(isVisitor ? "visitorHint" : "projectsHint")}
        actions={
          canCreate && (
            <Button leftSection={<Plus size={16} />} onClick={() => setCreating(true)}>
              {t("newProject")}
            </Button>
          )
        }
      />
      {!isVisitor && <KeyFigures />}
      <Toolbar list={list}>
        {!isVisitor && (
          <SegmentedControl
            aria-label={t("visibility")}
            value={visibility ?? "all"}
            onChange={(value) => list.set({ visibility: value === "all" ? null : value })}
            data={[
              { value: "all", label: t("all") },
              ...visibilities.map((value) => ({ value, label: common(value) })),
            ]}
          />
        )}
      </Toolbar>
      <DataTable
        label={t("projects")}
        query={projects}
        list={list}
        columns={columns}
        rowKey={({ name }) => name}
        empty={<EmptyState icon={visibility ? SearchX : FolderOpen} {...emptyState()} />}
      />
      {isCreating && <NewProjectDialog onClose={() => setCreating(false)} />}
    </>
  );
}

/** Has the same height while it loads, so that the list below does not move. */
function KeyFigures(): ReactNode {
  const t = useText();
  const { number, bytes } = useFormats();
  const { isAdmin } = useSession();
  const { data } = useJson("GET /statistics");
  const ageOf = useStorageAge();
  const counted = (kind: "project" | "repo"): { value: string; hint: string } => {
    if (data === undefined) return { value: "—", hint: "\u00a0" };
    const open = data[`public_${kind}_count`];
    const closed = data[`private_${kind}_count`];
    const hint = t("split", { public: number(open), private: number(closed) });
    return { value: number(open + closed), hint };
  };
  return (
    <Box className="key-figures" mb="lg">
      <Stat label={t("projects")} {...counted("project")} />
      <Stat label={t("repositories")} {...counted("repo")} />
      {isAdmin && (
        <Stat
          label={t("storage")}
          value={data ? bytes(data.total_storage_consumption) : "—"}
          hint={ageOf(data) ?? t("storageHint")}
        />
      )}
    </Box>
  );
}
