// Opens the page that corresponds to a URL of Harbor's portal. The project is looked up among those
// that the visitor may see, so an ID never reveals the name of a private project.

import type { ReactNode } from "react";
import { Navigate, useLocation } from "react-router";
import { useJson } from "../../api/queries.ts";
import { useSession } from "../../api/session.ts";
import { Loaded } from "../../components/states.tsx";
import { projectLink } from "../../links.ts";
import { SignInFirst } from "../../shell/guards.tsx";
import { NotFoundPage } from "../../shell/status-pages.tsx";
import { destinationOf } from "./destination.ts";

export function HarborRedirect(): ReactNode {
  const { user, isAdmin } = useSession();
  const { projectId, path } = destinationOf(useLocation().pathname);
  const projects = useJson("GET /projects", {
    query: { q: `harbor_project_id=${projectId}`, sort: "project_id" },
    enabled: projectId !== null,
  });
  if (projectId === null) return <Navigate to={path} replace />;
  if (projects.data === undefined) return <Loaded query={projects}>{() => null}</Loaded>;
  const [project] = projects.data ?? [];
  if (project !== undefined) return <Navigate to={projectLink(project.name) + path} replace />;
  return user === null && !isAdmin ? <SignInFirst /> : <NotFoundPage />;
}
