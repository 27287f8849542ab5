// Changes single entries of an allowlist in one transaction. Harbor's routes replace the whole list.

import {
  type ApiReply,
  type ApiRequest,
  actorOf,
  type Context,
  commitFailed,
  failed,
  projectParams,
  reply,
  route,
  viaRoute,
} from "../../access/index.ts";
import {
  type ApiAllowlistChange,
  allowlistChangeSchema,
  allowlistEnds,
  allowlistEntriesMax,
  type CveAllowlist,
  changedAllowlist,
  changeProject,
} from "../../base/index.ts";
import { editSystemAllowlist } from "../../security/index.ts";
import { denyWeakening } from "../system-policy/weakening.api.ts";
import { projectAudit } from "./audit.api.ts";

export const allowlistChangeRoutes = [
  route({
    operation: "sampanChangeSystemCVEAllowlist",
    method: "PATCH",
    path: "/api/v2.0/system/CVEAllowlist",
    access: { system: "configuration:update" },
    audit: { resource: "cve-allowlist", state: viaRoute("getSystemCVEAllowlist") },
    schema: { body: allowlistChangeSchema },
    handle: change,
  }),
  route({
    operation: "sampanChangeProjectCVEAllowlist",
    method: "PATCH",
    path: "/api/v2.0/projects/:project/CVEAllowlist",
    access: { project: "project:update" },
    audit: projectAudit,
    schema: { params: projectParams, body: allowlistChangeSchema },
    handle: change,
  }),
];

async function change(
  context: Context,
  { body, identity, project }: ApiRequest<unknown, unknown, ApiAllowlistChange>,
): Promise<ApiReply> {
  // A misspelled expiry must not exempt a vulnerability for ever.
  const { properties } = allowlistChangeSchema;
  const [unknown] = [
    ...unknownFields(body, properties),
    ...(body.add ?? []).flatMap((entry) => unknownFields(entry, properties.add.items.properties)),
  ];
  if (unknown !== undefined)
    return failed("bad-request", `unknown field ${JSON.stringify(unknown.slice(0, 100))}`);
  const invalid = body.add?.find(({ cve_id: id }) => !/^[^,;\p{Cc}]+$/u.test(id.trim()));
  if (invalid)
    return failed("bad-request", `${JSON.stringify(invalid.cve_id)} is not one vulnerability id`);
  const { env, store } = context;
  const denied =
    project &&
    (await denyWeakening(context, project, {
      cveAllowlist: changedAllowlist(project.cveAllowlist, body),
    }));
  if (denied !== null) return denied;
  let isFull = false;
  const editAllowlist = (before: CveAllowlist): CveAllowlist => {
    const after = changedAllowlist(before, body);
    isFull = allowlistEnds(after).size > Math.max(allowlistEntriesMax, allowlistEnds(before).size);
    return isFull ? before : after;
  };
  const by = { actor: actorOf(identity), nowMs: env.clock.now() };
  const stored = project
    ? await changeProject(store, { name: project.name, editAllowlist, ...by })
    : await editSystemAllowlist(store, editAllowlist, by);
  if (isFull)
    return failed(
      "bad-request",
      `an allowlist holds at most ${allowlistEntriesMax} ids; nothing was changed`,
    );
  if (stored.ok) return reply(200, null);
  if (stored.error.code === "contended" || stored.error.code === "undetermined")
    return commitFailed(stored.error);
  return failed("not-found", `project ${project?.name} not found`);
}

function unknownFields(given: object, known: object): string[] {
  return Object.keys(given).filter((name) => !Object.hasOwn(known, name));
}
