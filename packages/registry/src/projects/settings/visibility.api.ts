// Decides whether a caller may make a project public or internal.

import { err, ok, type Result } from "@sampan/env";
import {
  type ApiReply,
  actorOf,
  administersProjects,
  type Context,
  failed,
  type Identity,
  read,
  subjectIn,
} from "../../access/index.ts";
import {
  type ApiProjectUpdate,
  mayPublish,
  type Project,
  type ProjectChange,
  readConfiguration,
} from "../../base/index.ts";

type VisibilityChange = Pick<ProjectChange, "public" | "internal">;

/**
 * Omits a visibility that the project already has, which clients send back with other settings. It then
 * needs no permission, and cannot reopen a project that a concurrent request has made private.
 */
export function withoutCurrentVisibility<Change extends VisibilityChange>(
  project: Project,
  change: Change,
): Change {
  const rest: Change & { public?: boolean; internal?: boolean } = { ...change };
  if (project.public && change.public) delete rest.public;
  if (!project.public && project.internal && change.internal) delete rest.internal;
  return rest;
}

/** `project` is null for one that is being created. */
export async function denyVisibility(
  context: Context,
  identity: Identity,
  project: Project | null,
  change: VisibilityChange,
): Promise<ApiReply | null> {
  if (!change.public && !change.internal) return null;
  const visibility = change.public ? "public" : "internal";
  const action = project
    ? `make project ${project.name} ${visibility}`
    : `create the project as ${visibility}`;
  const refusal = (cause: string) => failed("forbidden", `cannot ${action}: ${cause}`);
  return await read(context, async (reader) => {
    if (project && !mayPublish(await subjectIn(reader, identity, project.name), project))
      return refusal(`${actorOf(identity)} cannot pull from all of its repositories`);
    if (!change.public || administersProjects(identity)) return null;
    if ((await readConfiguration(reader)).public_project_restriction === "everyone") return null;
    return refusal(
      "public projects are reserved for system administrators; make it internal instead",
    );
  });
}

/**
 * Harbor's clients know only `public`, and many send it back with every change of a setting. So
 * `public: "false"` makes an internal project private if the request asks for nothing else. Otherwise
 * it is refused, because it may as well ask for no change of the visibility.
 */
export function withExplicitVisibility<Change extends VisibilityChange>(
  project: Pick<Project, "name" | "internal">,
  change: Change,
  body: ApiProjectUpdate,
): Result<Change, ApiReply> {
  if (change.public !== false || change.internal !== undefined) return ok(change);
  if (!project.internal || hasOnlyVisibility(body)) return ok({ ...change, internal: false });
  const message =
    `cannot update project ${project.name}: it is internal, so every account can pull, and the ` +
    'request has public: false. Set metadata.internal to "true" or "false", or first run: ' +
    `sampan project update ${project.name} --private`;
  return err(failed("bad-request", message));
}

function hasOnlyVisibility({ metadata, ...others }: ApiProjectUpdate): boolean {
  return (
    Object.entries(metadata ?? {}).every(
      ([name, value]) => name === "public" || (value ?? "") === "",
    ) && Object.entries(others).every(([name, value]) => name === "project_name" || !value)
  );
}
