// An artifact: how to pull it, whether a policy blocks it, and a tab for each kind of detail.

import { Badge, Button, Group, Stack } from "@mantine/core";
import { artifactParams, artifactRoute } from "@sampan/registry/api";
import type { ApiArtifact } from "@sampan/registry/schema";
import { Tag } from "lucide-react";
import { type ReactNode, useState } from "react";
import { flushSync } from "react-dom";
import { Navigate, useParams, useSearchParams } from "react-router";
import { ApiError } from "../../api/client.ts";
import { useJson } from "../../api/queries.ts";
import { type Session, useProject, useSession } from "../../api/session.ts";
import { PageHeader } from "../../components/page.tsx";
import { Loaded } from "../../components/states.tsx";
import { TabLinks } from "../../components/tab-links.tsx";
import { isUnfinished } from "../../components/values.tsx";
import { artifactLink, projectLink, repositoryLink } from "../../links.ts";
import { NotFoundPage } from "../../shell/status-pages.tsx";
import { NodesTab } from "../roll-outs/nodes-tab.tsx";
import { RunningBadge } from "../running/running-badge.tsx";
import { RunningSection } from "../running/running-section.tsx";
import { ArtifactVulnerabilities } from "../security/findings/artifact-vulnerabilities.tsx";
import { ArtifactSbom } from "../security/sbom/artifact-sbom.tsx";
import { ArtifactSignatures } from "../security/signing/artifact-signatures.tsx";
import { AccessoriesTab } from "./accessories-tab.tsx";
import {
  ActionDialog,
  ArtifactMenu,
  type OpenAction,
  useAllowedActions,
} from "./artifact-actions.tsx";
import { Kind, Labels } from "./artifact-badges.tsx";
import { isIndex, isRepositoryName, isScannable, shortDigest } from "./artifact-facts.ts";
import {
  type ArtifactProps,
  artifactDetails,
  isBeingScanned,
  nameInProject,
} from "./artifact-queries.ts";
import { DependenciesTab, ReadmeTab, ValuesTab } from "./chart-tabs.tsx";
import { LayersTab } from "./layers-tab.tsx";
import { useText } from "./messages.ts";
import { CardTab, FilesTab, LicenseTab } from "./model-tabs.tsx";
import { OverviewTab } from "./overview-tab.tsx";
import { PlatformsTable } from "./platforms-table.tsx";
import { PolicyAlerts } from "./policy-alerts.tsx";
import { PullCommand } from "./pull-command.tsx";
import { TagsTab } from "./tags-tab.tsx";

const always = (): boolean => true;
const isChart = (artifact: ApiArtifact): boolean => artifact.type === "CHART" && !isIndex(artifact);
const hasModel = ({ model }: ApiArtifact): boolean => model !== undefined;
/** The layers of a model are its files. */
const hasLayers = (artifact: ApiArtifact): boolean => !isIndex(artifact) && !hasModel(artifact);
const isSignedIn = (_: ApiArtifact, { user, isAdmin }: Session): boolean =>
  user !== null || isAdmin;

const tabs = [
  { name: "overview", Content: OverviewTab, isShown: always },
  { name: "readme", Content: ReadmeTab, isShown: isChart },
  { name: "values", Content: ValuesTab, isShown: isChart },
  { name: "dependencies", Content: DependenciesTab, isShown: isChart },
  { name: "card", Content: CardTab, isShown: hasModel },
  { name: "files", Content: FilesTab, isShown: hasModel },
  { name: "license", Content: LicenseTab, isShown: hasModel },
  { name: "platforms", Content: PlatformsTable, isShown: isIndex },
  { name: "layers", Content: LayersTab, isShown: hasLayers },
  { name: "vulnerabilities", Content: ArtifactVulnerabilities, isShown: isScannable },
  { name: "sbom", Content: ArtifactSbom, isShown: isScannable },
  { name: "signatures", Content: ArtifactSignatures, isShown: always },
  { name: "tags", Content: TagsTab, isShown: always },
  { name: "accessories", Content: AccessoriesTab, isShown: always },
  { name: "nodes", Content: Nodes, isShown: isSignedIn },
] as const;

function Nodes(props: ArtifactProps): ReactNode {
  return (
    <Stack>
      <RunningSection {...props} />
      <NodesTab {...props} />
    </Stack>
  );
}

export function ArtifactPage(): ReactNode {
  const t = useText();
  const { project } = useProject();
  const [name = "", digest = ""] = (useParams()["*"] ?? "").split("@");
  const repository = `${project.name}/${name}`;
  const isValid = isRepositoryName(repository) && /^sha\d+:[0-9a-f]{64,}$/.test(digest);
  const [isDeleted, setDeleted] = useState(false);
  // The tabs must be gone before the deletion reloads all queries, or they would get 404.
  const onDeleted = (): void => flushSync(() => setDeleted(true));
  const query = useJson(`GET ${artifactRoute}`, {
    params: artifactParams(repository, digest),
    query: { ...artifactDetails, with_sbom_overview: true, with_lazy_pull: true },
    enabled: isValid && !isDeleted,
    pollWhile: (artifact) => isBeingScanned(artifact) || isUnfinished(artifact.lazy_pull?.status),
  });
  if (isDeleted) return <Navigate to={repositoryLink(repository)} replace />;
  if (!isValid || (query.error instanceof ApiError && query.error.status === 404)) {
    return (
      <NotFoundPage title={t("noArtifact")} hint={t("noArtifactHint", { name: repository })} />
    );
  }
  return (
    <Loaded query={query}>
      {(artifact) => (
        <Artifact key={digest} repository={repository} artifact={artifact} onDeleted={onDeleted} />
      )}
    </Loaded>
  );
}

function Artifact({
  onDeleted,
  ...props
}: ArtifactProps & { readonly onDeleted: () => void }): ReactNode {
  const { repository, artifact } = props;
  const t = useText();
  const { project } = useProject();
  const [parameters] = useSearchParams();
  const [action, setAction] = useState<OpenAction | null>(null);
  const allowed = useAllowedActions(artifact);
  const session = useSession();
  const shown = tabs.filter(({ isShown }) => isShown(artifact, session));
  const active = shown.find(({ name }) => name === parameters.get("tab")) ?? tabs[0];
  // The page is named after the tag through which the user came.
  const opened = artifact.tags?.find(({ name }) => name === parameters.get("tag"));
  const tag = opened ?? artifact.tags?.[0];
  const name = nameInProject(repository);
  const linkTo = (tab: string): string => {
    const search = new URLSearchParams({ ...(opened && { tag: opened.name }), tab });
    return `${artifactLink(repository, artifact.digest)}?${search}`;
  };
  return (
    <>
      <PageHeader
        title={tag ? `${name}:${tag.name}` : `${name}@${shortDigest(artifact.digest)}`}
        parents={[
          { label: t("projects"), to: "/projects" },
          { label: project.name, to: projectLink(project.name) },
          { label: name, to: repositoryLink(repository) },
        ]}
        badges={
          <Group gap={6}>
            <Badge>
              <Kind artifact={artifact} />
            </Badge>
            <RunningBadge running={artifact.running} />
            <Labels artifact={artifact} />
          </Group>
        }
        actions={
          <>
            {allowed.addTag && (
              <Button
                variant="default"
                leftSection={<Tag size={15} />}
                onClick={() => setAction({ type: "addTag", artifact })}
              >
                {t("addTag")}
              </Button>
            )}
            <ArtifactMenu {...props} tag={tag} onOpen={setAction} />
          </>
        }
      />
      <Stack gap="sm" mb="md">
        <PolicyAlerts {...props} />
        <PullCommand {...props} tag={tag?.name} />
      </Stack>
      <TabLinks
        label={t("artifactNavigation")}
        tabs={shown.map((tab) => ({
          label: t(tab.name),
          to: linkTo(tab.name),
          isActive: tab === active,
        }))}
      />
      <active.Content {...props} />
      <ActionDialog
        repository={repository}
        action={action}
        onClose={() => setAction(null)}
        onDeleted={onDeleted}
      />
    </>
  );
}
