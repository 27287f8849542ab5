// The projects, repositories and, for administrators, users whose names contain a text.

import { Badge } from "@mantine/core";
import type { ApiUser } from "@sampan/registry/schema";
import type { UseQueryResult } from "@tanstack/react-query";
import { SearchX, UserRound } from "lucide-react";
import type { ReactNode } from "react";
import { type Page, usePage } from "../../api/queries.ts";
import { useSession } from "../../api/session.ts";
import { type Column, DataTable } from "../../components/data-table.tsx";
import { contains, type ListState, useListState } from "../../components/list-state.ts";
import { Section } from "../../components/page.tsx";
import { EmptyState, LoadingState } from "../../components/states.tsx";
import { useFormats } from "../../components/values.tsx";
import { useCommonText } from "../../i18n/shared-messages.ts";
import { ArtifactResults } from "./artifact-results.tsx";
import { NameLink, useProjectColumns, useRepositoryColumns } from "./columns.tsx";
import { useText } from "./search-messages.ts";
import type { ArtifactQuery } from "./search-query.ts";

interface Matches<Row> {
  readonly list: ListState;
  readonly query: UseQueryResult<Page<Row>>;
}

export function NameResults({
  text,
  artifacts,
}: {
  text: string;
  artifacts?: ArtifactQuery;
}): ReactNode {
  const t = useText();
  const common = useCommonText();
  const { isAdmin } = useSession();
  const byProject = useFilter("projects", contains("name", text));
  const byRepository = useFilter("repositories", contains("name", text));
  const byUser = useFilter("users", isAdmin ? contains("username_or_email", text) : "");
  const projects = { list: byProject.list, query: usePage("GET /projects", byProject.options) };
  const repositories = {
    list: byRepository.list,
    query: usePage("GET /repositories", byRepository.options),
  };
  const users = { list: byUser.list, query: usePage("GET /users", byUser.options) };
  const projectColumns = useProjectColumns();
  const repositoryColumns = useRepositoryColumns();
  const userColumns: Column<ApiUser>[] = [
    {
      title: common("name"),
      cell: ({ username }) => (
        <NameLink
          icon={UserRound}
          name={username}
          to={`/admin/users?${new URLSearchParams({ search: username })}`}
        />
      ),
    },
    { title: t("fullName"), visibleFrom: "sm", cell: (user) => user.realname },
    { title: t("email"), cell: (user) => user.email },
  ];

  const queries = [projects.query, repositories.query, users.query];
  if (queries.some((query) => query.isLoading)) return <LoadingState />;
  const empty = !queries.some(hasContent) && (
    <EmptyState icon={SearchX} title={t("nothing")} hint={t("startHint")} />
  );
  return (
    <>
      <Group
        title={t("projects")}
        {...projects}
        columns={projectColumns}
        rowKey={(it) => it.name}
      />
      <Group
        title={t("repositories")}
        {...repositories}
        columns={repositoryColumns}
        rowKey={(it) => it.name}
      />
      {artifacts ? <ArtifactResults query={artifacts} empty={empty} /> : empty}
      <Group title={t("users")} {...users} columns={userColumns} rowKey={(it) => it.username} />
    </>
  );
}

/** An empty filter matches nothing. */
function useFilter(kind: string, q: string) {
  const list = useListState({ prefix: `${kind}-` });
  return { list, options: { query: { ...list.query, q }, enabled: q !== "" } };
}

function hasContent(query: UseQueryResult<Page<unknown>>): boolean {
  return query.isError || (query.data?.total ?? 0) > 0;
}

interface GroupProps<Row> extends Matches<Row> {
  readonly title: string;
  readonly columns: readonly (Column<Row> | false)[];
  readonly rowKey: (row: Row) => string;
}

function Group<Row>({ title, ...table }: GroupProps<Row>): ReactNode {
  const { number } = useFormats();
  if (!hasContent(table.query)) return null;
  const total = table.query.data?.total;
  return (
    <Section
      bare
      title={title}
      actions={total !== undefined && <Badge color="gray">{number(total)}</Badge>}
    >
      <DataTable label={title} empty={null} {...table} />
    </Section>
  );
}
