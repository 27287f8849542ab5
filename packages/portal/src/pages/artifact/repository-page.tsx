// A repository: its tags, its artifacts by digest, and its description.

import { Group } from "@mantine/core";
import { repositoryParams } from "@sampan/registry/api";
import type { ApiRepository } from "@sampan/registry/schema";
import type { ReactNode } from "react";
import { useParams, useSearchParams } from "react-router";
import { usePage } from "../../api/queries.ts";
import { useProject } from "../../api/session.ts";
import { PageHeader } from "../../components/page.tsx";
import { Loaded } from "../../components/states.tsx";
import { TabLinks } from "../../components/tab-links.tsx";
import { Time, useFormats } from "../../components/values.tsx";
import { projectLink, repositoryLink } from "../../links.ts";
import { NotFoundPage } from "../../shell/status-pages.tsx";
import { RepositorySize } from "../browse/repository-size.tsx";
import { ConvertAllButton } from "../lazy-pull/buttons.tsx";
import { useText as useLazyText } from "../lazy-pull/messages.ts";
import { RestoreToTimeButton } from "../undo/restore-plan.tsx";
import { isRepositoryName } from "./artifact-facts.ts";
import { DigestList, TagList } from "./artifact-lists.tsx";
import { nameInProject, useHasImages } from "./artifact-queries.ts";
import { useText } from "./messages.ts";
import { RepositoryDescription } from "./repository-description.tsx";

const tabs = ["tags", "digests", "description"] as const;

export function RepositoryPage(): ReactNode {
  const t = useText();
  const { project } = useProject();
  const name = `${project.name}/${(useParams()["*"] ?? "").replace(/\/$/, "")}`;
  const isValid = isRepositoryName(name);
  // As in Harbor, visitors may list the repositories of a public project but not get a single one.
  const found = usePage("GET /projects/:project/repositories", {
    params: { project: project.name },
    query: { q: `name=${name}` },
    enabled: isValid,
  });
  if (!isValid || (found.data?.total === 0 && !found.isPlaceholderData)) {
    return <NotFoundPage title={t("noRepository")} hint={t("noRepositoryHint", { name })} />;
  }
  return (
    <Loaded query={found}>
      {({ rows: [repository] }) =>
        repository?.name === name && <Repository key={name} repository={repository} />
      }
    </Loaded>
  );
}

function Repository({ repository }: { readonly repository: ApiRepository }): ReactNode {
  const t = useText();
  const lazyText = useLazyText();
  const { number } = useFormats();
  const { project, can } = useProject();
  const [parameters] = useSearchParams();
  const active = tabs.find((tab) => tab === parameters.get("tab")) ?? "tags";
  const { name, artifact_count: artifacts, pull_count: pulls = 0 } = repository;
  const hasImages = useHasImages(name, can("repository:push") && can("artifact:list"));
  return (
    <>
      <PageHeader
        title={nameInProject(name)}
        parents={[
          { label: t("projects"), to: "/projects" },
          { label: project.name, to: projectLink(project.name) },
        ]}
        actions={
          <>
            {hasImages && (
              <ConvertAllButton
                name={name}
                scope={repositoryParams(name)}
                label={lazyText("convert")}
              />
            )}
            <RestoreToTimeButton repository={name} />
          </>
        }
        description={
          <Group gap="md">
            <span>{t("artifactCount", { count: artifacts, number: number(artifacts) })}</span>
            <RepositorySize name={name} />
            <span>{t("pullCount", { count: pulls, number: number(pulls) })}</span>
            <span>
              {t("updated")} <Time value={repository.update_time} />
            </span>
          </Group>
        }
      />
      <TabLinks
        label={t("repositoryNavigation")}
        tabs={tabs.map((tab) => ({
          label: t(tab),
          to: repositoryLink(name) + (tab === "tags" ? "" : `?tab=${tab}`),
          isActive: tab === active,
        }))}
      />
      {active === "tags" && <TagList repository={name} />}
      {active === "digests" && <DigestList repository={name} />}
      {active === "description" && <RepositoryDescription repository={repository} />}
    </>
  );
}
