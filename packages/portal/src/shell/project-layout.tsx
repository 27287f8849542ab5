// Loads the project in the URL with the user's permissions, and shows its header and tabs.

import { Badge } from "@mantine/core";
import { type ApiProject, visibilityOf } from "@sampan/registry/schema";
import { lazy, type ReactNode, Suspense } from "react";
import { Outlet, useLocation, useParams } from "react-router";
import { ApiError } from "../api/client.ts";
import { useJson } from "../api/queries.ts";
import { ProjectContext, projectScope, useProject, useSession } from "../api/session.ts";
import { PageHeader } from "../components/page.tsx";
import { Loaded } from "../components/states.tsx";
import { TabLinks } from "../components/tab-links.tsx";
import { useCommonText } from "../i18n/shared-messages.ts";
import { projectLink } from "../links.ts";
import { SignInFirst } from "./guards.tsx";
import { useText } from "./messages.ts";
import { ForbiddenPage, NotFoundPage } from "./status-pages.tsx";

const MinimumsNote = lazy(async () => ({
  default: (await import("../pages/policies/minimums-note.tsx")).MinimumsNote,
}));

const tabs = [
  { path: "", label: "repositories", needs: "project:read" },
  { path: "members", label: "members", needs: "member:list" },
  { path: "robots", label: "robots", needs: "robot:list" },
  { path: "security", label: "security", needs: "configuration:read" },
  { path: "signers", label: "signers", needs: "member:list" },
  { path: "labels", label: "labels", needs: ["label:create", "label:update", "label:delete"] },
  { path: "immutable-tags", label: "immutableTags", needs: "immutable-tag:list" },
  { path: "retention", label: "retention", needs: "tag-retention:read" },
  { path: "trash", label: "trash", needs: "repository:push" },
  { path: "webhooks", label: "webhooks", needs: "notification-policy:list" },
  { path: "preheat", label: "preheat", needs: "preheat-policy:list" },
  { path: "audit-log", label: "auditLog", needs: "log:list" },
  { path: "settings", label: "settings", needs: ["project:update", "project:delete"] },
] as const;

/** The other tabs concern content, of which a virtual project has none. */
const virtualTabs = ["", "members", "robots", "audit-log", "settings"];

export function ProjectRoot(): ReactNode {
  const t = useText();
  const session = useSession();
  const { project: name = "", "*": rest = "" } = useParams();
  const [repository] = rest.split(/[:@]/);
  const project = useJson("GET /projects/:project", { params: { project: name } });
  const needsPermissions = session.user !== null && !session.isAdmin;
  const permissions = useJson("GET /users/current/permissions", {
    query: { scope: `/project/${project.data?.project_id}`, relative: true },
    enabled: needsPermissions && project.data !== undefined,
  });

  const status = project.error instanceof ApiError ? project.error.status : null;
  if (status === 401 && session.user === null) return <SignInFirst />;
  if (status === 403 || status === 404) {
    return <NotFoundPage title={t("noProject")} hint={t("noProjectHint", { name })} />;
  }
  if (project.data === undefined) return <Loaded query={project}>{() => null}</Loaded>;
  if (needsPermissions && permissions.data === undefined) {
    return <Loaded query={permissions}>{() => null}</Loaded>;
  }
  return (
    <ProjectContext
      key={name}
      value={projectScope(project.data, session, permissions.data, repository)}
    >
      <Outlet />
    </ProjectContext>
  );
}

export function ProjectTabs(): ReactNode {
  const t = useText();
  const { user } = useSession();
  const { project, can } = useProject();
  const active = useLocation().pathname.split("/")[3] ?? "";
  const allowed = tabs.filter(
    ({ path, needs }) =>
      [needs].flat().some(can) && (!project.virtual_members || virtualTabs.includes(path)),
  );
  const isAllowed = allowed.some((tab) => tab.path === active);
  if (!isAllowed && user === null) return <SignInFirst />;
  return (
    <>
      <PageHeader
        title={project.name}
        parents={[{ label: t("projects"), to: "/projects" }]}
        badges={<ProjectBadges project={project} />}
      />
      <TabLinks
        label={t("projectNavigation")}
        tabs={allowed.map((tab) => ({
          label: t(tab.label),
          to: projectLink(project.name) + (tab.path && `/${tab.path}`),
          isActive: tab.path === active,
        }))}
      />
      <Suspense>{isAllowed && project.minimums && <MinimumsNote tab={active} />}</Suspense>
      {isAllowed ? <Outlet /> : <ForbiddenPage />}
    </>
  );
}

const visibilityColors = { private: "gray", internal: "blue", public: "green" } as const;

export function ProjectBadges({ project }: { project: ApiProject }): ReactNode {
  const t = useCommonText();
  const visibility = visibilityOf(project.metadata);
  return (
    <>
      <Badge color={visibilityColors[visibility]}>{t(visibility)}</Badge>
      {Boolean(project.registry_id) && !project.mirror && (
        <Badge color="blue">{t("proxyCache")}</Badge>
      )}
      {project.mirror_host && (
        <Badge color="blue" title={t("mirrorOf", { host: project.mirror_host })}>
          {t("mirror")}
        </Badge>
      )}
      {project.virtual_members && <Badge color="blue">{t("virtual")}</Badge>}
    </>
  );
}
