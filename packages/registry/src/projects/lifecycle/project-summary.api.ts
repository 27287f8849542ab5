// The routes /api/v2.0/projects/{project}/summary and /_deletable.

import type { Snapshot } from "@sampan/kv/txn";
import {
  type Identity,
  listGroupMembers,
  listMembers,
  projectIn,
  projectParams,
  read,
  reply,
  route,
  seenRepositories,
  subjectIn,
} from "../../access/index.ts";
import {
  type ApiProjectDeletable,
  type ApiProjectSummary,
  isoTime,
  mayInProject,
  type Project,
  projectDeletableSchema,
  projectSummarySchema,
  type Role,
} from "../../base/index.ts";
import { readQuota } from "../../content/index.ts";
import { remoteRegistries } from "../../remote/index.ts";
import { countRepositories, hasRepositories } from "./project.api.ts";
import { findObstacle, recursiveQuery } from "./project-contents.api.ts";

const one = "/api/v2.0/projects/:project";

export const projectSummaryRoutes = [
  route({
    operation: "getProjectSummary",
    method: "GET",
    path: `${one}/summary`,
    access: { project: "project:read", filtered: true },
    schema: { params: projectParams, reply: projectSummarySchema },
    async handle(context, request) {
      const project = projectIn(request);
      const body = await read(context, (reader) => summaryOf(reader, project, request.identity));
      return reply(200, body);
    },
  }),
  route({
    operation: "getProjectDeletable",
    method: "GET",
    path: `${one}/_deletable`,
    access: { project: "project:delete" },
    schema: { params: projectParams, query: recursiveQuery, reply: projectDeletableSchema },
    async handle(context, request) {
      if (request.query.recursive) {
        const obstacle = await read(context, (reader) => findObstacle(reader, request));
        return reply(200, { deletable: obstacle === null, message: obstacle?.message });
      }
      const project = projectIn(request);
      const count = await read(context, (reader) =>
        countRepositories(reader, project, request.repositories),
      );
      const body: ApiProjectDeletable =
        count === 0 ? { deletable: true } : { deletable: false, message: hasRepositories(project) };
      return reply(200, body);
    },
  }),
];

async function summaryOf(
  reader: Snapshot,
  project: Project,
  identity: Identity,
): Promise<ApiProjectSummary> {
  const subject = await subjectIn(reader, identity, project.name);
  const seesMembers = mayInProject(subject, project, "member:list");
  const seesQuota = mayInProject(subject, project, "quota:read");
  return {
    repo_count: await countRepositories(reader, project, seenRepositories(subject, project)),
    ...(seesMembers ? await memberCounts(reader, project) : {}),
    ...(seesQuota ? { quota: await quotaOf(reader, project) } : {}),
    ...(await upstreamOf(reader, project)),
  };
}

async function upstreamOf(
  reader: Snapshot,
  { registryId }: Project,
): Promise<Pick<ApiProjectSummary, "registry">> {
  const found =
    registryId === undefined ? null : await remoteRegistries.readable.get(reader, registryId);
  if (found === null) return {};
  return {
    registry: {
      id: found.id,
      name: found.name,
      description: found.description,
      type: found.type,
      url: found.url,
      insecure: found.insecure,
      status: found.isHealthy ? "healthy" : "unhealthy",
      creation_time: isoTime(found.createdMs),
      update_time: isoTime(found.updatedMs),
    },
  };
}

async function memberCounts(reader: Snapshot, project: Project) {
  const users = await listMembers(reader, project.name);
  const members = [...users, ...(await listGroupMembers(reader, project.name))];
  const count = (role: Role) => members.filter((member) => member.role === role).length;
  const custom = members.filter(({ role }) => typeof role === "number").length;
  return {
    project_admin_count: count("projectAdmin"),
    maintainer_count: count("maintainer"),
    developer_count: count("developer"),
    guest_count: count("guest"),
    limited_guest_count: count("limitedGuest"),
    ...(custom > 0 && { custom_role_count: custom }),
  };
}

async function quotaOf(reader: Snapshot, { name }: Project) {
  const { hardBytes, usedBytes } = await readQuota(reader, name);
  return { hard: { storage: hardBytes }, used: { storage: usedBytes } };
}
