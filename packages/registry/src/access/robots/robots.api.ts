// The routes of /api/v2.0/robots. A robot belongs to the system or to a project, whose
// administrators manage it. A caller with a repository limit manages only the robots within that limit.

import { err, ok, type Result } from "@sampan/env";
import { countSkipMax, type Snapshot } from "@sampan/kv/txn";
import type { XStatic } from "typebox/schema";
import {
  type Action,
  type ApiRobot,
  type ApiRobotCreated,
  type ApiRobotRequest,
  type ApiRobotSecret,
  addsPermissions,
  allRepositories,
  arrayOf,
  type CommitFailure,
  isoTime,
  isWithinLimit,
  pathParams,
  type RepositoryFilter,
  readConfiguration,
  robotCreatedSchema,
  robotRequestSchema,
  robotSchema,
  robotSecretSchema,
} from "../../base/index.ts";
import { viaRoute } from "../api/audit-state.ts";
import { authorize } from "../api/authorization.ts";
import { denyIfOutlived, durationDaysWithin } from "../api/delegation.ts";
import { authFailed, commitFailed, failed } from "../api/failure.ts";
import {
  type Condition,
  comparatorOf,
  type Filtered,
  matches,
  operandsOf,
  parseFilter,
} from "../api/filter.ts";
import { type PageQuery, pagedReply, pageOf, pageQuery } from "../api/paging.ts";
import type { ApiReply, ApiRequest, Audit, Context, ListReply } from "../api/route.ts";
import { changeBy, read, reply, route } from "../api/route.ts";
import type { Page } from "../api/sorted-page.ts";
import { withWarnings } from "../api/unapplied.ts";
import { robotNameGrammar } from "../auth/robots/robot-login.ts";
import {
  type MadeSecret,
  makeRobotSecret,
  robotSecretWeakness,
} from "../auth/robots/robot-secrets.ts";
import { apiRobot, creatorTypeOf } from "./robot.api.ts";
import { denyRobotTakeover, limitWarnings, readGrants } from "./robot-grants.api.ts";
import {
  changeRobot,
  createRobot,
  deleteRobot,
  expiryOf,
  findRobot,
  listRobots,
  namedRobots,
  nameInSystem,
  pageRobots,
  type Robot,
  type RobotFailure,
  type RobotProject,
} from "./robots.store.ts";

const all = "/api/v2.0/robots";
const one = `${all}/:robot`;

export const robotParams = pathParams({ robot: { type: "integer", minimum: 1 } });
type RobotParams = XStatic<typeof robotParams>;

const listQuery = {
  type: "object",
  required: ["page", "page_size"],
  properties: pageQuery,
} as const;

const audit: Audit = { resource: "robot", state: viaRoute("GetRobotByID") };

export const robotRoutes = [
  route({
    operation: "ListRobot",
    method: "GET",
    path: all,
    access: { ofSystem: "robot:list", ofProject: "robot:list" },
    schema: { query: listQuery, reply: arrayOf(robotSchema) },
    handle: list,
  }),
  route({
    operation: "CreateRobot",
    method: "POST",
    path: all,
    access: { ofSystem: "robot:create", ofProject: "robot:create" },
    audit: "robot",
    schema: { body: robotRequestSchema, reply: robotCreatedSchema },
    handle: create,
  }),
  route({
    operation: "GetRobotByID",
    method: "GET",
    path: one,
    access: { ofSystem: "robot:read", ofProject: "robot:read" },
    schema: { params: robotParams, reply: robotSchema },
    async handle(context, request) {
      const robot = await findFor(context, request, "read");
      if (!robot.ok) return robot.error;
      return read(context, async (reader) => {
        const { robot_name_prefix: prefix } = await readConfiguration(reader);
        return reply(200, await apiRobot(reader, robot.value, prefix));
      });
    },
  }),
  route({
    operation: "UpdateRobot",
    method: "PUT",
    path: one,
    access: { ofSystem: "robot:update", ofProject: "robot:update" },
    audit,
    schema: { params: robotParams, body: robotRequestSchema },
    handle: update,
  }),
  route({
    operation: "RefreshSec",
    method: "PATCH",
    path: one,
    access: { ofSystem: "robot:update", ofProject: "robot:update" },
    audit,
    schema: { params: robotParams, body: robotSecretSchema, reply: robotSecretSchema },
    handle: refresh,
  }),
  route({
    operation: "DeleteRobot",
    method: "DELETE",
    path: one,
    access: { ofSystem: "robot:delete", ofProject: "robot:delete" },
    audit,
    schema: { params: robotParams },
    async handle(context, request) {
      const found = await findFor(context, request, "delete");
      if (!found.ok) return found.error;
      const { id } = found.value;
      const removed = await deleteRobot(context.store, { id, ...changeBy(context, request) });
      return removed.ok ? reply(200, null) : robotFailed(removed.error);
    },
  }),
];

const sortFields = {
  name: (robot: Robot) => nameInSystem(robot),
  id: (robot: Robot) => robot.id,
  description: (robot: Robot) => robot.description,
  duration: (robot: Robot) => robot.durationDays,
  expiresat: (robot: Robot) => expiryOf(robot) ?? -1,
  disabled: (robot: Robot) => Number(robot.disabled),
  creator_ref: (robot: Robot) => robot.creator.id,
  creator_type: creatorTypeOf,
  creation_time: (robot: Robot) => robot.createdMs,
  update_time: (robot: Robot) => robot.updatedMs,
};

/** Lists a project's robots for `q=Level=project,ProjectID=7`, and the system robots by default. */
async function list(
  context: Context,
  request: ApiRequest<unknown, PageQuery>,
): Promise<ListReply<ApiRobot>> {
  const { query } = request;
  const filter = parseFilter(query.q, ["Level", "ProjectID", ...Object.keys(sortFields)]);
  if (!filter.ok) return failed("bad-request", filter.error);
  const scope = robotScopeOf(filter.value);
  if (!scope.ok) return failed("bad-request", scope.error);
  const owner = await authorizeIn(context, request, { action: "list", project: scope.value });
  if (!owner.ok) return owner.error;
  const conditions = filter.value.filter(({ field }) => field !== "Level" && field !== "ProjectID");
  return read(context, async (reader) => {
    const [{ items, total }, { robot_name_prefix: prefix }] = await Promise.all([
      findPage(reader, owner.value, conditions, query),
      readConfiguration(reader),
    ]);
    const body = await Promise.all(items.map((robot) => apiRobot(reader, robot, prefix)));
    return pagedReply(request.url, query, { total, body });
  });
}

/** The index of names serves a plain page and the search for one name. Other requests read all robots. */
async function findPage(
  reader: Snapshot,
  {
    project,
    repositories,
  }: { readonly project: RobotProject | null; readonly repositories: RepositoryFilter },
  conditions: readonly Condition[],
  query: PageQuery,
): Promise<Page<Robot>> {
  if (conditions.length === 0 && !query.sort && repositories.all) {
    const skip = Math.min((query.page - 1) * query.page_size, countSkipMax);
    return pageRobots(reader, project, { skip, limit: query.page_size });
  }
  const named = conditions.find(({ field, type }) => field === "name" && type === "is");
  const names = named && operandsOf(named).map((name) => name.slice(name.lastIndexOf("+") + 1));
  const robots = await (names?.every((name) => robotNameGrammar.test(name))
    ? namedRobots(reader, project, names)
    : listRobots(reader, project));
  const found = robots
    .filter(
      (robot) =>
        isWithinLimit(robot.grants, repositories) && matches(conditions, filterFields(robot)),
    )
    .sort(comparatorOf(query.sort, sortFields, "name"));
  return { items: pageOf(found, query), total: found.length };
}

function filterFields(robot: Robot): Filtered {
  return {
    name: nameInSystem(robot),
    id: robot.id,
    description: robot.description,
    duration: robot.durationDays,
    expiresat: expiryOf(robot) ?? -1,
    disabled: robot.disabled,
    creator_ref: robot.creator.id,
    creator_type: creatorTypeOf(robot),
    creation_time: isoTime(robot.createdMs),
    update_time: isoTime(robot.updatedMs),
  };
}

/** Returns the project's id, or null for the system level. */
function robotScopeOf(conditions: readonly Condition[]): Result<number | null, string> {
  const wanted = (field: string) => {
    const condition = conditions.find((found) => found.field === field);
    return condition?.type === "is" ? condition.value : null;
  };
  const level = wanted("Level") ?? "system";
  if (level === "system") return ok(null);
  if (level !== "project") return err("Level in q must be system or project");
  const id = wanted("ProjectID");
  if (id !== null && /^\d+$/.test(id)) return ok(Number(id));
  return err("listing project robots requires a project ID: q=Level=project,ProjectID=NUMBER");
}

interface RobotScope {
  readonly action: Action;
  /** The project's name or id, or null for the system level. */
  readonly project: string | number | null;
}

/** Authorizes the action on the robots of a scope. The project is null for the system. */
async function authorizeIn(
  context: Context,
  { identity }: Pick<ApiRequest, "identity">,
  { action, project }: RobotScope,
): Promise<Result<{ project: RobotProject | null; repositories: RepositoryFilter }, ApiReply>> {
  const permission = `robot:${action}` as const;
  const access =
    project === null ? { system: permission } : { project: permission, filtered: true as const };
  const authorized = await authorize(context, access, {
    identity,
    project: project ?? "",
    isName: true,
  });
  if (!authorized.ok) return authorized;
  if (authorized.value === null) return ok({ project: null, repositories: allRepositories });
  const { id, name, repositories } = authorized.value;
  return ok({ project: { id, name }, repositories });
}

const beyondLimit = failed(
  "forbidden",
  "you can manage only robots that are limited to your own repositories",
);

/** Returns the robot in the path if the caller may act on it. `managed` is the caller's own limit. */
export async function findFor(
  context: Context,
  request: ApiRequest<RobotParams>,
  action: Action,
): Promise<Result<Robot & { readonly managed: RepositoryFilter }, ApiReply>> {
  const { robot: id } = request.params;
  const robot = await read(context, (reader) => findRobot(reader, id));
  if (robot === null) {
    const { identity } = request;
    const known = await authorize(context, "user", { identity, project: "", isName: false });
    return known.ok ? err(failed("not-found", `robot ${id} not found`)) : known;
  }
  const project = robot.project?.id ?? null;
  const authorized = await authorizeIn(context, request, { action, project });
  if (!authorized.ok) return authorized;
  const managed = authorized.value.repositories;
  if (!isWithinLimit(robot.grants, managed)) return err(beyondLimit);
  // An update can give the caller the robot's login: a new secret, or a workload identity rule.
  const denied =
    action === "update" &&
    (await read(context, (reader) => denyRobotTakeover(reader, request.identity, robot)));
  return denied ? err(denied) : ok({ ...robot, managed });
}

const nameRule =
  "a robot name must consist of lower-case letters and digits, with single separators " +
  "(. _ -) between them";

const noPermissions = failed("bad-request", '"permissions" in the body must not be empty');

const lacksPermissions = ({ permissions, level, sampan_allow_empty }: ApiRobotRequest) =>
  permissions.length === 0 && !(level === "system" && sampan_allow_empty);

const durationDaysMax = 2 ** 31 - 2;

function durationProblem(days: number): string | null {
  if (days === -1 || (days >= 1 && days <= durationDaysMax)) return null;
  return "duration must be a positive number of days, or -1 to never expire";
}

async function create(
  context: Context,
  request: ApiRequest<unknown, unknown, ApiRobotRequest>,
): Promise<ApiReply<ApiRobotCreated>> {
  const { body, identity } = request;
  if (lacksPermissions(body)) return noPermissions;
  const project = body.level === "system" ? null : (body.permissions[0]?.namespace ?? "");
  const owner = await authorizeIn(context, request, { action: "create", project });
  if (!owner.ok) return owner.error;
  if (identity.type !== "user" && identity.type !== "robot") {
    return failed("forbidden", "only users and robots can create robots");
  }
  if (!robotNameGrammar.test(body.name)) return failed("bad-request", nameRule);
  const wanted = { identity, permissions: body.permissions, project: owner.value.project };
  const grants = await read(context, (reader) => readGrants(reader, wanted));
  if (!grants.ok) return grants.error;
  if (!isWithinLimit(grants.value, owner.value.repositories)) return beyondLimit;
  const configuration = await read(context, readConfiguration);
  const by = changeBy(context, request);
  // The default duration is shortened to fit the caller's lifetime. A requested one is never changed.
  const daysLeft = Math.max(1, durationDaysWithin(identity, by.nowMs));
  const durationDays = body.duration ?? Math.min(configuration.robot_token_duration, daysLeft);
  const problem = durationProblem(durationDays);
  if (problem !== null) return failed("bad-request", problem);
  const denied = denyIfOutlived(identity, { createdMs: by.nowMs, durationDays }, "create a robot");
  if (denied !== null) return denied;
  const made = await firstSecret(context, body.secret ?? "");
  if (!made.ok) return made.error;
  const { secret, hash, warnings } = made.value;
  const created = await createRobot(context.store, {
    name: body.name,
    project: owner.value.project,
    description: body.description ?? "",
    durationDays,
    disabled: body.disable ?? false,
    grants: grants.value,
    secretHash: hash,
    creator: { type: identity.type, id: identity.id },
    ...by,
  });
  if (!created.ok) return robotFailed(created.error);
  return withWarnings(createdReply(created.value, secret, configuration.robot_name_prefix), [
    ...warnings,
    ...limitWarnings(grants.value),
  ]);
}

/** Uses the requested secret unless it is empty or weak. The reply has the secret in either case. */
async function firstSecret(
  context: Context,
  requested: string,
): Promise<Result<MadeSecret & { readonly warnings: readonly string[] }, ApiReply>> {
  const weakness = robotSecretWeakness(requested);
  if (weakness !== null) {
    return ok({ ...makeRobotSecret(context.env), warnings: requested === "" ? [] : [weakness] });
  }
  const hash = await context.auth.hashPassword(requested);
  if (!hash.ok) return err(authFailed(hash.error));
  return ok({ secret: requested, hash: hash.value, warnings: [] });
}

function createdReply(robot: Robot, secret: string, prefix: string): ApiReply<ApiRobotCreated> {
  const body: ApiRobotCreated = {
    id: robot.id,
    name: prefix + nameInSystem(robot),
    secret,
    creation_time: isoTime(robot.createdMs),
    expires_at: expiryOf(robot) ?? -1,
  };
  const headers = { Location: `${all}/${robot.id}`, "Cache-Control": "no-store" };
  return { status: 201, headers, body };
}

/** Replaces the whole robot, as in Harbor. Only an omitted duration or limit stays unchanged. */
async function update(
  context: Context,
  request: ApiRequest<RobotParams, unknown, ApiRobotRequest>,
): Promise<ApiReply> {
  const found = await findFor(context, request, "update");
  if (!found.ok) return found.error;
  const { body, identity } = request;
  if (lacksPermissions(body)) return noPermissions;
  const robot = found.value;
  const { robot_name_prefix: prefix } = await read(context, readConfiguration);
  const level = robot.project === null ? "system" : "project";
  if (body.name !== prefix + nameInSystem(robot) || body.level !== level) {
    return failed("bad-request", "the name and the level of a robot cannot be changed");
  }
  const durationDays = body.duration ?? robot.durationDays;
  const problem = durationProblem(durationDays);
  if (problem !== null) return failed("bad-request", problem);
  const wanted = {
    identity,
    permissions: body.permissions,
    project: robot.project,
    before: robot.grants,
  };
  const grants = await read(context, (reader) => readGrants(reader, wanted));
  if (!grants.ok) return grants.error;
  if (!isWithinLimit(grants.value, robot.managed)) return beyondLimit;
  const fields = {
    description: body.description ?? "",
    durationDays,
    disabled: body.disable ?? false,
    grants: grants.value,
  };
  const changed = { ...robot, ...fields };
  const denied = gainsAccess(robot, changed)
    ? denyIfOutlived(identity, changed, "extend, enable or add permissions to a robot")
    : null;
  return (
    denied ??
    withWarnings(await change(context, request, robot, fields), limitWarnings(grants.value))
  );
}

/** Returns true if the change enables the robot, extends its life or adds a permission. */
function gainsAccess(before: Robot, after: Robot): boolean {
  const endOf = (robot: Robot) => expiryOf(robot) ?? Number.POSITIVE_INFINITY;
  return (
    (before.disabled && !after.disabled) ||
    endOf(after) > endOf(before) ||
    addsPermissions(before.grants, after.grants)
  );
}

async function refresh(
  context: Context,
  request: ApiRequest<RobotParams, unknown, ApiRobotSecret>,
): Promise<ApiReply<ApiRobotSecret>> {
  const found = await findFor(context, request, "update");
  if (!found.ok) return found.error;
  const denied = denyIfOutlived(request.identity, found.value, "refresh the secret of a robot");
  if (denied !== null) return denied;
  const own = request.body.secret ?? "";
  if (own !== "") {
    const weakness = robotSecretWeakness(own);
    if (weakness !== null) return failed("bad-request", weakness);
    const hash = await context.auth.hashPassword(own);
    if (!hash.ok) return authFailed(hash.error);
    const changed = await change(context, request, found.value, { secretHash: hash.value });
    return changed.status === 200 ? secretReply({}) : changed;
  }
  const { secret, hash } = makeRobotSecret(context.env);
  const changed = await change(context, request, found.value, { secretHash: hash });
  return changed.status === 200 ? secretReply({ secret }) : changed;
}

function secretReply(body: ApiRobotSecret): ApiReply<ApiRobotSecret> {
  return { status: 200, headers: { "Cache-Control": "no-store" }, body };
}

async function change(
  context: Context,
  request: ApiRequest<RobotParams>,
  seen: Robot,
  fields: Partial<
    Pick<Robot, "description" | "durationDays" | "disabled" | "grants" | "secretHash">
  >,
): Promise<ApiReply> {
  const wanted = { id: seen.id, ...fields, ...changeBy(context, request) };
  const changed = await changeRobot(context.store, wanted, seen);
  if (!changed.ok) return robotFailed(changed.error);
  // The robot may now be enabled, or have a secret that was recently cached as wrong.
  context.auth.forgetWrong();
  return reply(200, null);
}

export function robotFailed(failure: RobotFailure | CommitFailure): ApiReply {
  switch (failure.code) {
    case "robot-exists":
      return failed("conflict", "a robot with this name already exists");
    case "limits-changed":
      return failed("conflict", "another request has just changed the robot's limits; try again");
    case "robot-unknown":
      return failed("not-found", "the robot was deleted");
    case "project-unknown":
      return failed("not-found", "the robot's project was deleted");
    default:
      return commitFailed(failure);
  }
}
