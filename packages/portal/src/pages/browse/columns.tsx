// The columns of the project and repository tables, which the search page also shows.

import { Anchor, Group, Text } from "@mantine/core";
import type { ApiProject, ApiRepository } from "@sampan/registry/schema";
import { FolderOpen, type LucideIcon, Package } from "lucide-react";
import type { ReactNode } from "react";
import { Link } from "react-router";
import { useRoles } from "../../api/roles.ts";
import { useSession } from "../../api/session.ts";
import type { Column } from "../../components/data-table.tsx";
import { Time, useFormats } from "../../components/values.tsx";
import { useCommonText } from "../../i18n/shared-messages.ts";
import { projectLink, repositoryLink } from "../../links.ts";
import { ProjectBadges } from "../../shell/project-layout.tsx";
import { useText } from "./messages.ts";

/** By Harbor's role id, which starts at 1. */
const roles = [null, "projectAdmin", "developer", "guest", "maintainer", "limitedGuest"] as const;

function CustomRoleName({ id }: { id: number }): string {
  return useRoles().data?.find((role) => role.id === id)?.name ?? "";
}

export function useProjectColumns(): (Column<ApiProject> | false)[] {
  const t = useText();
  const common = useCommonText();
  const { number } = useFormats();
  const { user } = useSession();
  return [
    {
      title: common("name"),
      sort: "name",
      cell: ({ name }) => <NameLink icon={FolderOpen} name={name} to={projectLink(name)} />,
    },
    {
      title: t("visibility"),
      cell: (project) => (
        <Group gap={6}>
          <ProjectBadges project={project} />
        </Group>
      ),
    },
    user !== null && {
      title: t("role"),
      visibleFrom: "sm",
      cell: (project) => {
        const { current_user_role_id: id = 0 } = project;
        const role = roles[id];
        if (role === undefined) return <CustomRoleName id={id} />;
        return role ? t(role) : "—";
      },
    },
    {
      title: t("repositories"),
      align: "right",
      visibleFrom: "sm",
      cell: (project) => number(project.repo_count ?? 0),
    },
    {
      title: common("created"),
      sort: "creation_time",
      align: "right",
      visibleFrom: "sm",
      cell: (project) => <Time value={project.creation_time} />,
    },
  ];
}

export function useRepositoryColumns(): Column<ApiRepository>[] {
  const t = useText();
  const common = useCommonText();
  const { number } = useFormats();
  return [
    {
      title: common("name"),
      sort: "name",
      cell: ({ name }) => <NameLink icon={Package} name={name} to={repositoryLink(name)} />,
    },
    {
      title: t("artifacts"),
      sort: "artifact_count",
      visibleFrom: "sm",
      align: "right",
      cell: (repository) => number(repository.artifact_count),
    },
    {
      title: t("pulls"),
      sort: "pull_count",
      align: "right",
      visibleFrom: "sm",
      cell: (repository) => number(repository.pull_count ?? 0),
    },
    {
      title: common("updated"),
      sort: "update_time",
      align: "right",
      visibleFrom: "sm",
      cell: (repository) => <Time value={repository.update_time} />,
    },
  ];
}

export interface NameLinkProps {
  readonly icon: LucideIcon;
  readonly name: string;
  readonly to: string;
}

export function NameLink({ icon: Icon, name, to }: NameLinkProps): ReactNode {
  return (
    <Group gap="xs" wrap="nowrap" py={2}>
      <Text c="dimmed" display="flex" component="span">
        <Icon size={16} />
      </Text>
      <Anchor component={Link} to={to} fw={500} className="wrap-anywhere">
        {name}
      </Anchor>
    </Group>
  );
}
