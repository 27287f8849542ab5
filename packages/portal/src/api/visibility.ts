// Applies the system's settings to the visibility of projects.

import { type Visibility, visibilities, visibilityOf } from "@sampan/registry/schema";
import { useProject, useSession } from "./session.ts";

/** Returns the visibilities that the user may give a project. */
export function useAllowedVisibilities(): readonly Visibility[] {
  const { info, isAdmin } = useSession();
  const mayPublish = isAdmin || info.sampan_public_project_restriction !== "adminonly";
  return visibilities.filter((each) => mayPublish || each !== "public");
}

/** Returns true if a client can pull from the current project without a login. */
export function useAllowsAnonymousPulls(): boolean {
  const { info } = useSession();
  return (
    visibilityOf(useProject().project.metadata) === "public" &&
    info.sampan_anonymous_access !== false
  );
}
