// The report's rows for one project, user or robot. They start from the identities and roles that a
// request gets, and evaluate one grant at a time, so that each row names its source.

import type { Reader } from "@sampan/kv/txn";
import {
  type ApiAccessRow,
  type Configuration,
  findProjectNames,
  ignoreUnreadable,
  isoTime,
  type Project,
  type RoleGrant,
  type Subject,
} from "../../base/index.ts";
import { type ActiveProvider, isFrom } from "../auth/external/external-logins.ts";
import type { Identity } from "../auth/identity.ts";
import { subjectIn } from "../auth/permissions/permissions.ts";
import { endedOf } from "../auth/robots/robot-login.ts";
import { tokenIdentity } from "../auth/tokens/access-token-login.ts";
import { userIdentity } from "../auth/verification/revalidation.ts";
import { adminGroupOf, isOfOtherIssuer, issuersInUse } from "../groups/group-issuers.store.ts";
import { findGroup, findGroupById, type Group } from "../groups/group-records.store.ts";
import { accessTokens, hasEnded, listAccessTokens } from "../logins/access-tokens.store.ts";
import { listGroupMembers, type Membership } from "../members/members.store.ts";
import { listRoles, withPermissions } from "../members/roles.store.ts";
import { expiryOf, findRobot, nameInSystem, type Robot } from "../robots/robots.store.ts";
import { findRoleName } from "../roles/role-records.store.ts";
import { findUserById, type User } from "../users/users.store.ts";
import { type Allowed, allowedIn, asPrivate } from "./allowed.core.ts";

export interface Source {
  readonly reader: Reader;
  readonly configuration: Configuration;
  readonly provider: ActiveProvider | null;
  readonly isAuthOff: boolean;
  readonly nowMs: number;
}

export type Rows = AsyncGenerator<ApiAccessRow>;
type State = ApiAccessRow["state"];
type Access = Allowed & Pick<ApiAccessRow, "via" | "group" | "role">;
type Account = Omit<ApiAccessRow, keyof Access>;

const nonMember = { type: "user", admin: false, grants: [] } as const satisfies Subject;
const noAccess: Access = { via: "none", actions: [], permissions: [] };
const everyone = (type: "anonymous" | "authenticated"): Account => ({
  type,
  name: "*",
  state: "active",
});

/** Yields the administrators that the settings make. */
export async function* systemRows(source: Source): Rows {
  const { reader, provider, configuration } = source;
  const access: Access = {
    via: "administrator",
    ...allowedIn({ ...nonMember, admin: true }, null),
  };
  if (source.isAuthOff) yield { ...everyone("anonymous"), ...access };
  const fields = provider && adminGroupOf(provider.provider.name, configuration);
  if (fields === null || nameOf(fields) === "") return;
  const group = await findGroup(reader, fields).catch(ignoreUnreadable);
  const state = group === null ? "active" : await groupState(source, group);
  yield { type: "group", name: nameOf(fields), state, ...access };
}

/** Groups have rows of their own, because their members have no account before their first login. */
export async function* projectRows(source: Source, project: Project): Rows {
  const { reader } = source;
  const isOpen = source.configuration.anonymous_access;
  const ofVisitor = allowedIn({ type: "anonymous" }, project);
  const ofAnyLogin = allowedIn(nonMember, project);
  if (isOpen && ofVisitor.permissions.length > 0) {
    yield { ...everyone("anonymous"), via: "visibility", ...ofVisitor };
  } else if (ofAnyLogin.permissions.length > 0) {
    yield { ...everyone("authenticated"), via: "visibility", ...ofAnyLogin };
  }
  for (const member of await listGroupMembers(reader, project.name)) {
    const rows = groupRows(source, { ...member, project: project.name });
    yield* unlessDamaged({ type: "group", name: `#${member.groupId}` }, rows);
  }
}

async function* groupRows(source: Source, { groupId = 0, ...membership }: Membership): Rows {
  const group = await findGroupById(source.reader, groupId);
  if (group === null) return;
  const state = await groupState(source, group);
  const roles = await describeRoles(source.reader, [membership]);
  yield* rowsOf({ type: "group", name: nameOf(group), state }, roleAccess(nonMember, roles));
}

const nameOf = ({ dn, name }: Pick<Group, "dn" | "name">): string => dn || name;

async function groupState(
  { reader, provider, configuration }: Source,
  group: Group,
): Promise<State> {
  if (provider?.provider.name !== group.type) return "unconfirmed";
  const inUse = await issuersInUse(reader, group.type, configuration);
  return isOfOtherIssuer(group, inUse) ? "unconfirmed" : "active";
}

export function userRows(source: Source, user: User): Rows {
  return unlessDamaged({ type: "user", name: user.name }, userAndTokenRows(source, user));
}

async function* userAndTokenRows(source: Source, user: User): Rows {
  const { reader, configuration, nowMs } = source;
  const { name, creator, external } = user;
  const roles = await describeRoles(reader, await listRoles(reader, user, Infinity));
  const adminGroup = external?.admin && nameOf(adminGroupOf(external.provider, configuration));

  async function accessOf(identity: Identity): Promise<Access[]> {
    const subject = await subjectIn(reader, identity, null);
    if (subject.type !== "user") return [];
    const projects = subject.limit?.projects?.map((project) => asPrivate(project)) ?? [null];
    const asAdmin = projects.flatMap((project) => {
      const access: Access = { via: "administrator", ...allowedIn(subject, project) };
      if (!adminGroup) return [access];
      return [...(user.admin ? [access] : []), { ...access, group: adminGroup }];
    });
    return [...asAdmin, ...roleAccess({ ...subject, admin: false }, roles)];
  }

  const state = userState(source, user);
  const account: Account = {
    type: "user",
    name,
    state,
    ...(creator && { creator }),
    ...timesOf(user),
  };
  yield* rowsOf(account, await accessOf(userIdentity(user)));
  // A damaged token throws, so that the report shows the damage.
  for (const token of await listAccessTokens(reader, user.id, accessTokens)) {
    const ofToken: Account = {
      type: "token",
      name: `${name}/${token.name}`,
      state: hasEnded(token, nowMs) ? "expired" : state,
      creator: name,
      ...timesOf(token),
    };
    yield* rowsOf(ofToken, await accessOf(tokenIdentity(user, token)));
  }
}

function userState({ provider }: Source, { disabled, external }: User): State {
  if (disabled) return "disabled";
  if (external === undefined) return "active";
  return provider !== null && isFrom(provider, external) && !external.removed
    ? "active"
    : "unconfirmed";
}

interface DescribedRole extends Pick<Access, "via" | "group" | "role"> {
  readonly grant: Membership & RoleGrant;
}

async function describeRoles(reader: Reader, memberships: Membership[]): Promise<DescribedRole[]> {
  const roles = new Map<Membership["role"], string>();
  const groups = new Map<number, Group | null>();
  const described: DescribedRole[] = [];
  for (const grant of await withPermissions(reader, memberships)) {
    const role = roles.get(grant.role) ?? (await findRoleName(reader, grant.role));
    roles.set(grant.role, role);
    const { groupId: id } = grant;
    if (id === undefined) {
      described.push({ grant, via: "member", role });
      continue;
    }
    const group = groups.get(id) ?? (await findGroupById(reader, id));
    groups.set(id, group);
    described.push({ grant, via: "group", group: group === null ? `#${id}` : nameOf(group), role });
  }
  return described;
}

function roleAccess(subject: Subject & { type: "user" }, roles: DescribedRole[]): Access[] {
  return roles.map(({ grant, ...origin }) => ({
    ...origin,
    ...allowedIn({ ...subject, grants: [grant] }, asPrivate(grant.project)),
  }));
}

export function robotRows(source: Source, robot: Robot): Rows {
  return unlessDamaged({ type: "robot", name: loginOf(source, robot) }, grantRows(source, robot));
}

async function* grantRows(source: Source, robot: Robot): Rows {
  const ids = robot.grants.flatMap((grant) =>
    grant.kind === "project" && grant.project !== "*" ? grant.project : [],
  );
  const names = await findProjectNames(source.reader, ids);
  const access = robot.grants.map((grant): Access => {
    if (grant.kind === "system")
      return { via: "system", actions: [], permissions: [...grant.permissions] };
    const subject: Subject = { type: "robot", grants: [grant] };
    if (grant.project === "*") return { via: "permissions", ...allowedIn(subject, null) };
    const name = names.get(grant.project);
    if (name === undefined) return noAccess;
    return { via: "permissions", ...allowedIn(subject, asPrivate(name, grant.project)) };
  });
  const expiresS = expiryOf(robot);
  const account: Account = {
    type: "robot",
    name: loginOf(source, robot),
    state: endedOf(robot, source.nowMs)?.how ?? "active",
    ...(await creatorOf(source, robot)),
    ...timesOf({ ...robot, expiresMs: expiresS === null ? null : expiresS * 1000 }),
  };
  yield* rowsOf(account, access);
}

function loginOf({ configuration }: Source, robot: Robot): string {
  return configuration.robot_name_prefix + nameInSystem(robot);
}

async function creatorOf(source: Source, { creator, creatorName }: Robot) {
  const { reader, nowMs } = source;
  if (creator.type === "user") {
    const user = await findUserById(reader, creator.id).catch(ignoreUnreadable);
    if (user) return { creator: user.name, creator_inactive: userState(source, user) !== "active" };
  } else {
    const robot = await findRobot(reader, creator.id).catch(ignoreUnreadable);
    if (robot)
      return { creator: loginOf(source, robot), creator_inactive: endedOf(robot, nowMs) !== null };
  }
  return { creator: creatorName ?? `${creator.type} #${creator.id}`, creator_inactive: true };
}

/** A robot's duration can end after the last year that RFC 3339 can express. */
const timeMsMax = Date.UTC(9999, 11, 31);

function timesOf(times: { createdMs: number; usedMs?: number | null; expiresMs?: number | null }) {
  const { createdMs, usedMs = null, expiresMs = null } = times;
  return {
    created_at: isoTime(createdMs),
    ...(usedMs !== null && { last_used_at: isoTime(usedMs) }),
    ...(expiresMs !== null && { expires_at: isoTime(Math.min(expiresMs, timeMsMax)) }),
  };
}

function rowsOf(account: Account, access: readonly Access[]): ApiAccessRow[] {
  const effective = access.filter(({ permissions }) => permissions.length > 0);
  return (effective.length > 0 ? effective : [noAccess]).map((each) => ({ ...account, ...each }));
}

/** One unreadable record must neither end the report nor make an account look harmless. */
async function* unlessDamaged(account: Pick<Account, "type" | "name">, rows: Rows): Rows {
  try {
    yield* rows;
  } catch (error) {
    ignoreUnreadable(error);
    yield { ...account, state: "damaged", ...noAccess };
  }
}
