// Projects, with their metadata and quotas.

import { isProxyKey, isWeaker, parseRepositoryFilter, whyWeaker } from "@sampan/registry/checks";
import {
  type ApiProject,
  type ApiQuota,
  findProjectSetting,
  policySettingRows,
  withLenientSettings,
} from "@sampan/registry/schema";
import { list, mapConcurrently, send, trySend } from "../api.ts";
import type { Metadata, Project } from "../document/document.ts";
import { bytesOf, sizeText } from "../document/scalars.ts";
import { metadataFields } from "../document/settings.ts";
import {
  allIfAllowed,
  byName,
  errorOf,
  type Kind,
  projectParams,
  type Scope,
  type Stored,
} from "./kind.ts";
import { registry } from "./registries.ts";
import { selectionProblem } from "./selection.ts";
import { readSetting, warnOfTrashPeriod } from "./settings.ts";

const readProject = (scope: Scope) =>
  scope.cached("GET /projects/:project", { params: projectParams(scope) });

export async function readMetadata(scope: Scope): Promise<Record<string, string>> {
  return { ...(await readProject(scope)).metadata };
}

const routingOf = ({ mirror, mirror_host, virtual_members }: Partial<Project>) => ({
  mirror,
  mirror_host,
  virtual_members,
});

/** A proxy cache's summary names its registry for a caller who cannot list the registries. */
async function registryNames(
  scope: Scope,
  projects: readonly ApiProject[],
): Promise<Map<unknown, string | undefined>> {
  const all = await allIfAllowed(scope, registry);
  if (all !== null) return new Map(all.map(({ id, value }) => [id, value.name]));
  const caches = projects.filter((each) => each.registry_id);
  const names = await mapConcurrently(caches, async ({ name, registry_id }) => {
    const { body } = await trySend(scope.api, "GET /projects/:project/summary", {
      params: { project: name },
    });
    return [registry_id, body?.registry?.name] as const;
  });
  return new Map(names.filter(([, name]) => name !== undefined));
}

export async function storedProjects(
  scope: Scope,
  projects: readonly ApiProject[],
): Promise<Stored<Project>[]> {
  const registries = await registryNames(scope, projects);
  return projects.map(({ project_id: id, name, metadata, registry_id, ...rest }) => {
    const { mirror, mirror_host, shared_name, virtual_members } = rest;
    const proxy_cache = registry_id
      ? (registries.get(registry_id) ?? `#${registry_id}`)
      : undefined;
    const routing = {
      ...(mirror && { mirror, mirror_host }),
      ...(shared_name && { shared_name }),
      ...(virtual_members && { virtual_members }),
    };
    return {
      id,
      value: {
        name,
        public: /^(true|1)$/i.test(metadata?.public),
        ...(metadata?.internal === "true" && { internal: true }),
        proxy_cache,
        ...routing,
      },
    };
  });
}

export const project: Kind<Project> = {
  name: "project",
  at: ["projects"],
  key: byName,
  // Members precede their virtual project, and a host's old mirror precedes its new one.
  rank: (value) => (value.virtual_members ? 2 : (value.mirror ?? value.mirror_host) ? 1 : 0),
  merge({ mirror, mirror_host, shared_name, ...wanted }, { before, prune }) {
    const isMirror = mirror ?? (mirror_host !== undefined || (!prune && before?.mirror));
    // The name `library` is always shared, so the server does not report that.
    const isShared = (shared_name || before?.shared_name) && wanted.name !== "library";
    return {
      ...(isShared && { shared_name: true }),
      proxy_cache: before?.proxy_cache,
      ...(isMirror && { mirror: true, mirror_host: mirror_host ?? before?.mirror_host }),
      ...(before?.virtual_members && { virtual_members: before.virtual_members }),
      ...wanted,
    };
  },
  references: ({ proxy_cache: key, virtual_members = [] }) => [
    ...(key === undefined ? [] : [{ kind: registry, key, at: ["proxy_cache"] }]),
    ...virtual_members.map((key) => ({ kind: project, key, at: ["virtual_members"] })),
  ],
  check(
    { name, proxy_cache, mirror, shared_name, virtual_members: members, ...value },
    { before, hasImages },
  ) {
    if (value.public && value.internal) return "a project cannot be both public and internal";
    if (before && before.proxy_cache !== proxy_cache)
      return "proxy_cache can be set only when a project is created";
    if (mirror && proxy_cache === undefined)
      return "mirror applies only to a project with proxy_cache";
    if (shared_name && (proxy_cache ?? members) !== undefined)
      return "shared_name does not apply to a project with proxy_cache or virtual_members";
    if (shared_name && before && !before.shared_name && hasImages(name))
      return "shared_name can be set only while a project is empty";
    if (members === undefined) return null;
    if (before && !before.virtual_members)
      return "a project can be made virtual only when it is created";
    if (proxy_cache !== undefined)
      return "a project cannot have both proxy_cache and virtual_members";
    return new Set([name, ...members]).size > members.length
      ? null
      : "virtual_members must list other projects, each once";
  },
  keep: ({ name }, { hasImages }) => (hasImages(name) ? "it has images" : null),
  read: async (scope) => storedProjects(scope, await list(scope.api, "GET /projects")),
  async readOne(scope, name) {
    const { status, body } = await trySend(scope.api, "GET /projects/:project", {
      params: { project: name },
    });
    if (status !== 200 || body?.name !== name) return null;
    return (await storedProjects(scope, [body as ApiProject]))[0] ?? null;
  },
  async create({ api, idOf, isRestricted }, { name, proxy_cache, ...value }) {
    const registry_id =
      proxy_cache === undefined ? null : Number(await idOf(registry, proxy_cache));
    await send(api, "POST /projects", {
      body: {
        project_name: name,
        public: value.public,
        ...(value.internal && { metadata: { internal: "true" } }),
        registry_id,
        ...routingOf(value),
        shared_name: value.shared_name,
        // The plan has the defaults that apply (project-defaults.ts).
        use_defaults: "none",
      },
    });
    // The server adds the caller as a member. Only a system administrator can do without that.
    if (isRestricted) return;
    const params = { project: name };
    for (const { id } of await list(api, "GET /projects/:project/members", { params }))
      await send(api, "DELETE /projects/:project/members/:member", {
        params: { ...params, member: id },
      });
  },
  async update({ api }, { after, fields }) {
    if (fields.includes("shared_name"))
      await send(api, "DELETE /reserved-names", { query: { name: after.name } });
    await send(api, "PUT /projects/:project", {
      params: { project: after.name },
      body: {
        public: after.public === true,
        ...((after.internal || fields.includes("internal")) && {
          metadata: { internal: String(after.internal === true) },
        }),
        ...routingOf(after),
        ...(fields.includes("mirror") && { mirror: after.mirror === true }),
      },
    });
  },
  // The server refuses if the project has received an image since the plan.
  remove: ({ api }, _id, name) =>
    send(api, "DELETE /projects/:project", { params: { project: name } }),
};

const isSize = (key: string) => findProjectSetting(key)?.type === "size";

/** Sends the defaults too, because the server keeps the keys that a request omits. */
export function apiMetadata(value: Metadata, fields: readonly string[]): Record<string, string> {
  const entries = (fields as (keyof Metadata)[]).map((name) => {
    const text = String(value[name] ?? metadataFields[name]?.schema.default);
    return [name, isSize(name) ? String(bytesOf(text)) : text];
  });
  return Object.fromEntries(entries);
}

const textsOf = (each: Metadata = {}) => apiMetadata(each, Object.keys(each));

/** Names the settings that protect less afterwards. Those of a policy that was off do not count. */
export function warnOfMetadata(before: Metadata, after: Metadata = {}): string | null {
  const [from, to] = [textsOf(before), textsOf(after)];
  const enforced = policySettingRows.filter((row) => row.auditedBy && from[row.key] === "true");
  const groups = new Set(["scanning", ...enforced.map(({ group }) => group)]);
  const weakened = policySettingRows
    .filter((row) =>
      // Either allowlist may have entries that the other lacks.
      row.group === "allowlist"
        ? groups.has("vulnerabilities") && from[row.key] !== to[row.key]
        : groups.has(row.group) && isWeaker(to, from, row),
    )
    .map(({ key }): string => key);
  const limits = ["proxy_cache_filter_pattern", "proxy_cache_size_limit"];
  weakened.push(...limits.filter((key) => from[key] && !to[key]));
  const warning = weakened.length > 0 && `it weakens ${weakened.join(", ")}`;
  return [warning, warnOfTrashPeriod(before, after)].filter(Boolean).join("; ") || null;
}

const writeMetadata = (scope: Scope, value: Metadata, fields: readonly string[]) =>
  send(scope.api, "PUT /projects/:project", {
    params: projectParams(scope),
    body: { metadata: apiMetadata(value, fields) },
  });

export const projectMetadata: Kind<Metadata> = {
  name: "project metadata",
  parent: project,
  at: ["metadata"],
  hasSeparateFields: true,
  implied: () => ({}),
  warn: warnOfMetadata,
  check(value, planning) {
    const names = Object.keys(value);
    const stray = planning.project?.proxy_cache === undefined ? names.find(isProxyKey) : undefined;
    if (stray !== undefined) return `${stray} applies only to a project with proxy_cache`;
    if (planning.project?.proxy_cache !== undefined && /\d/.test(value.trash_retention ?? "")) {
      return "trash_retention does not apply to a project with proxy_cache";
    }
    const { proxy_cache, virtual_members } = planning.project ?? {};
    if (value.lazy_pull === "estargz" && (proxy_cache ?? virtual_members) !== undefined) {
      return "lazy_pull does not apply to a project with proxy_cache or virtual_members";
    }
    const change = { before: textsOf(planning.before), after: textsOf(value), allowsMore: false };
    const { content_trust_excluded_repositories: repositories } = value;
    const isNew = repositories !== planning.before?.content_trust_excluded_repositories;
    return (
      (repositories && isNew ? selectionProblem({ repositories }, planning) : null) ??
      whyWeaker(textsOf(planning.minimums), change) ??
      errorOf(parseRepositoryFilter(change.after))
    );
  },
  async read(scope) {
    const { registry_id } = await readProject(scope);
    const entries = Object.entries(withLenientSettings(await readMetadata(scope)))
      .filter(([name]) => findProjectSetting(name)?.group !== "internal")
      .filter(([name, text]) => text !== "" && (registry_id || !isProxyKey(name)))
      .map(([name, text]) => [name, isSize(name) ? sizeText(Number(text)) : text]);
    return [{ id: 0, value: Object.fromEntries(entries) }];
  },
  create: (scope, value) => writeMetadata(scope, value, Object.keys(value)),
  update: (scope, { after, fields }) => writeMetadata(scope, after, fields),
};

export const quota: Kind<string> = {
  name: "quota",
  parent: project,
  at: ["quota"],
  implied: () => "unlimited",
  warn: (_, after) => (after === "unlimited" ? "the project will have no storage limit" : null),
  // Only a system administrator can read the default.
  reset: ({ settings, facts, before }) =>
    (facts.rights && before) ?? settings.storage_per_project ?? "unlimited",
  async read(scope) {
    const summary = scope.isRestricted
      ? await send(scope.api, "GET /projects/:project/summary", { params: projectParams(scope) })
      : null;
    const stored = summary?.quota ?? (await readQuota(scope));
    const bytes = stored?.hard.storage ?? -1;
    const hasDefault = Number(await readSetting(scope, "storage_per_project")) > 0;
    return bytes > 0 || hasDefault ? [{ id: 0, value: sizeText(bytes) }] : [];
  },
  // A project's PUT also takes the limit, but the project's ETag does not cover it.
  async create(scope, value) {
    const params = { id: String((await readQuota(scope))?.id) };
    const body = { hard: { storage: bytesOf(value) } };
    return send(scope.api, "PUT /quotas/:id", { params, body });
  },
};

async function readQuota({ api, ownerId }: Scope): Promise<ApiQuota | undefined> {
  const query = { reference: "project", reference_id: String(ownerId) };
  return (await list(api, "GET /quotas", { query }))[0];
}
