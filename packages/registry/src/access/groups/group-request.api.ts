// Resolves the group that a request describes, for creating it or for adding it to a project.

import { err, ok, type Result } from "@sampan/env";
import { type ApiGroupRequest, type CommitFailure, normalizeDn } from "../../base/index.ts";
import { commitFailed, failed } from "../api/failure.ts";
import { type ApiReply, type Context, read } from "../api/route.ts";
import {
  type GroupFields,
  type GroupType,
  groupNameFault,
  groupTypeIds,
  parseGroup,
} from "./group.core.ts";
import { isOfOtherIssuer, issuersInUse } from "./group-issuers.store.ts";
import { findGroup, findGroupById, type Group, listGroups } from "./group-records.store.ts";
import { createGroup, type GroupActor, type GroupFailure, groupsMax } from "./groups.store.ts";

const badRequest = (message: string) => err(failed("bad-request", message));

/** Without `group_type`, a DN means LDAP, and a name alone means the provider in use. */
async function typeOf(
  context: Context,
  { group_type: id = 0, ldap_group_dn: dn = "" }: ApiGroupRequest,
): Promise<Result<GroupType, ApiReply>> {
  if (id === groupTypeIds.ldap || (id === 0 && dn !== "")) return ok("ldap");
  if (id === groupTypeIds.oidc) return ok("oidc");
  if (id !== 0) return badRequest("group_type must be 1 (LDAP) or 3 (OIDC)");
  const type = await typeInUse(context);
  return type === null
    ? badRequest("groups need a login provider; set auth_mode to ldap_auth or oidc_auth")
    : ok(type);
}

async function typeInUse(context: Context): Promise<GroupType | null> {
  const { auth_mode: mode } = await context.auth.configuration();
  if (mode === "ldap_auth") return "ldap";
  return mode === "oidc_auth" ? "oidc" : null;
}

/** Validates the description of a group. It does not contact the provider. */
export async function readGroup(
  context: Context,
  request: ApiGroupRequest,
): Promise<Result<GroupFields, ApiReply>> {
  const type = await typeOf(context, request);
  if (!type.ok) return type;
  const name = request.group_name ?? "";
  const dn = request.ldap_group_dn ?? "";
  if (type.value === "ldap" && dn === "") return badRequest("an LDAP group needs ldap_group_dn");
  const fault = name === "" ? null : groupNameFault(name);
  if (fault !== null) return badRequest(fault);
  const fields = parseGroup(
    type.value === "ldap" ? { type: "ldap", dn, name } : { type: "oidc", name },
  );
  return fields.ok ? fields : badRequest(fields.error);
}

/** While the directory is in use, it must have the group. A mistyped DN would silently match nobody. */
export async function checkInDirectory(
  context: Context,
  group: GroupFields,
): Promise<ApiReply | null> {
  if (group.type !== "ldap") return null;
  const active = await context.auth.external.active();
  const found = await active?.provider.lookUpGroup?.(active.configuration, group.dn);
  if (found === undefined || found.status === "found") return null;
  if (found.status === "unknown") {
    return failed("bad-request", `group ${group.dn} not found in the LDAP directory; check the DN`);
  }
  context.env.log.warn("cannot look up a group in the directory", { reason: found.reason });
  return failed(
    "unavailable",
    `cannot check group ${group.dn}: the LDAP directory is unavailable; try again later`,
  );
}

/** Returns the id of the group. A group of the provider in use is created if it is new. */
export async function resolveGroup(
  context: Context,
  request: ApiGroupRequest,
  by: GroupActor,
): Promise<Result<number, ApiReply>> {
  const { id = 0, group_name: name = "", ldap_group_dn: dn = "" } = request;
  if (id > 0) {
    const group = await read(context, (reader) => findGroupById(reader, id));
    return group === null
      ? badRequest(`group ${id} not found`)
      : usableId(context, group, request.sampan_issuer);
  }
  const type = await typeOf(context, request);
  if (!type.ok) return type;
  if (type.value === "ldap" && dn === "") {
    return normalizeDn(name) === null
      ? findByLdapName(context, name.trim())
      : resolveGroup(context, { ldap_group_dn: name }, by);
  }
  const fields = await readGroup(context, request);
  if (!fields.ok) return fields;
  const known = await read(context, (reader) => findGroup(reader, fields.value));
  if (known !== null) return usableId(context, known, request.sampan_issuer);
  if ((await typeInUse(context)) !== type.value) {
    return badRequest(`group ${dn || name} not found, and auth_mode is not ${type.value}_auth`);
  }
  const refused = await checkInDirectory(context, fields.value);
  if (refused !== null) return err(refused);
  const created = await createGroup(context.store, fields.value, by);
  if (created.ok) return created;
  return created.error.code === "group-exists"
    ? ok(created.error.id)
    : err(groupFailed(created.error));
}

/** A role for a group of an earlier issuer would silently reach no user, so the request must name it. */
async function usableId(
  context: Context,
  group: Group,
  named?: string,
): Promise<Result<number, ApiReply>> {
  if (group.issuer === undefined || group.issuer === named) return ok(group.id);
  const settings = await context.auth.configuration();
  const issuers = await read(context, (reader) => issuersInUse(reader, group.type, settings));
  if (!isOfOtherIssuer(group, issuers)) return ok(group.id);
  const command =
    group.type === "ldap"
      ? "group adopt GROUP"
      : `oidc move-accounts --groups-only ${group.issuer}`;
  return badRequest(
    `group ${group.name} belongs to the earlier issuer ${group.issuer}; an administrator can delete ` +
      `the group, or keep its roles with: sampan ${command}`,
  );
}

/** The names of LDAP groups are labels, which need not be unique. */
async function findByLdapName(context: Context, name: string): Promise<Result<number, ApiReply>> {
  const wanted = name.toLowerCase();
  const [group, other] = await read(context, (reader) =>
    listGroups(reader, (each) => each.type === "ldap" && each.name.toLowerCase() === wanted),
  );
  if (group === undefined) return badRequest(`no known LDAP group is named ${name}; give its DN`);
  return other === undefined
    ? usableId(context, group)
    : badRequest(`several LDAP groups are named ${name}; give the DN`);
}

export function groupFailed(failure: GroupFailure | CommitFailure): ApiReply {
  switch (failure.code) {
    case "group-unknown":
      return failed("not-found", "group not found");
    case "group-exists":
      return failed("conflict", `the group already exists, with ID ${failure.id}`);
    case "groups-too-many":
      return failed("bad-request", `there can be at most ${groupsMax} groups; delete unused ones`);
    default:
      return commitFailed(failure);
  }
}
