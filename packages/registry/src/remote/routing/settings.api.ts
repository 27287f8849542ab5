// Parses and renders the fields that make a project a mirror or a virtual project.

import { isDeepStrictEqual } from "node:util";
import { err, ok, type Result } from "@sampan/env";
import type { Reader } from "@sampan/kv/txn";
import {
  type ApiReply,
  administersProjects,
  allowedRepositories,
  failed,
  type Identity,
} from "../../access/index.ts";
import {
  type ApiProjectUpdate,
  findProject,
  type MirrorExists,
  type Project,
  parseMirrorHost,
  parseProjectName,
  policySettingRows,
  projectSetting,
  type Routing,
} from "../../base/index.ts";
import { noCopiesInVirtual } from "../../content/index.ts";
import { addressOf } from "../registries/registry-type.core.ts";
import { findRemoteRegistry } from "../registries/remote-registries.store.ts";
import { findAnsweringMembers, hasSharedName } from "./sources.store.ts";

/** Omits the members that the caller cannot pull from. */
export async function apiRouting(reader: Reader, project: Project, identity: Identity) {
  if (project.mirrorHost !== undefined) return { mirror: true, mirror_host: project.mirrorHost };
  if (await hasSharedName(reader, project)) return { shared_name: true };
  if (project.virtualOf === undefined) return {};
  const names: string[] = [];
  for (const member of await findAnsweringMembers(reader, project)) {
    const { none } = await allowedRepositories(reader, identity, member, "repository:pull");
    if (!none || administersProjects(identity)) names.push(member.name);
  }
  return { virtual_members: names };
}

/** Returns only what changes, so any client may send back what it has read. A new project is null. */
export async function readRouting(
  reader: Reader,
  { body, identity }: { readonly body: ApiProjectUpdate; readonly identity: Identity },
  project: Project | null,
): Promise<Result<Routing, ApiReply>> {
  const shown = project === null ? null : await apiRouting(reader, project, identity);
  const names = body.virtual_members ?? shown?.virtual_members;
  const problem = names === undefined ? null : virtualProblem(body, project);
  if (problem !== null) return err(failed("bad-request", problem));
  const host = await readMirrorHost(reader, body, project);
  if (!host.ok) return err(failed("bad-request", host.error));
  if (host.value === project?.mirrorHost && isDeepStrictEqual(names, shown?.virtual_members))
    return ok({});
  if (!administersProjects(identity)) {
    return err(
      failed("forbidden", "only system administrators can set up mirrors and virtual projects"),
    );
  }
  if (names === undefined)
    return ok({ mirrorHost: host.value, formerMirrorHost: project?.mirrorHost });
  const members = await parseMembers(reader, names);
  return members.ok
    ? members
    : err(failed("bad-request", `invalid member of a virtual project: ${members.error}`));
}

function virtualProblem(body: ApiProjectUpdate, project: Project | null): string | null {
  if (project !== null && project.virtualOf === undefined) {
    return `${project.name} is not a virtual project; a project can be made virtual only when it is created`;
  }
  if (body.registry_id) return "a project cannot be both virtual and a proxy cache";
  return virtualPolicyProblem(body.metadata ?? {}, project);
}

const policySwitches = policySettingRows.filter((row) => row.auditedBy).map(({ key }) => key);

/** Refuses to turn on a pull policy, which would protect nothing in a virtual project. */
export function virtualPolicyProblem(
  metadata: Readonly<Record<string, unknown>>,
  project: Project | null,
): string | null {
  if (/^estargz$/i.test(String(metadata["lazy_pull"]))) {
    return `cannot set metadata lazy_pull: ${noCopiesInVirtual}`;
  }
  const key = policySwitches.find(
    (key) =>
      /^(?:t|true|1)$/i.test(String(metadata[key])) && !projectSetting(project?.metadata, key),
  );
  return key === undefined
    ? null
    : `a virtual project has no pull policy of its own; set ${key} in its members`;
}

async function readMirrorHost(
  reader: Reader,
  body: ApiProjectUpdate,
  project: Project | null,
): Promise<Result<string | undefined, string>> {
  const given = body.mirror_host ?? project?.mirrorHost;
  if (!(body.mirror ?? given)) return ok(undefined);
  const registry = await findRemoteRegistry(reader, project?.registryId ?? body.registry_id ?? 0);
  if (registry === null) return err("only a proxy cache project can be a mirror");
  const text = (given ?? project?.formerMirrorHost) || addressOf(registry).host;
  const host = parseMirrorHost(text);
  return host === null
    ? err(
        `invalid mirror host ${JSON.stringify(text)}: expected HOST or HOST:PORT, such as quay.io`,
      )
    : ok(host);
}

/** A project never becomes virtual later, so these checks need no transaction. */
async function parseMembers(
  reader: Reader,
  names: readonly string[],
): Promise<Result<Routing, string>> {
  const virtualOf: Pick<Project, "id" | "name">[] = [];
  for (const text of names) {
    const name = parseProjectName(text);
    const member = name === null ? null : await findProject(reader, name);
    if (member === null) return err(`project ${JSON.stringify(text)} not found`);
    if (member.virtualOf !== undefined)
      return err(`${name} is virtual too; list its members instead`);
    if (virtualOf.some(({ id }) => id === member.id)) return err(`${name} is listed twice`);
    virtualOf.push({ id: member.id, name: member.name });
  }
  return ok({ virtualOf });
}

export function mirrorExists({ host, project }: MirrorExists): ApiReply {
  return failed(
    "conflict",
    `project ${project} is already the mirror of ${host}; turn that mirror off first`,
  );
}
