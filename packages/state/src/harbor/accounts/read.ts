// Reads Harbor's users and robots from its API, adds their credentials from its database, and returns
// them as requests to Sampan's import routes.

import { IoError } from "@sampan/env";
import type {
  ApiOidcTokens,
  ApiProject,
  ApiRobot,
  ApiRobotImport,
  ApiUser,
  ApiUserImport,
} from "@sampan/registry/schema";
import { type Api, ApiError, list, pageSize, send } from "../../api.ts";
import { projectRobot, robot as robotKind } from "../../kinds/robots.ts";
import { user as userKind } from "../../kinds/users.ts";
import type { Finding } from "../finding.ts";
import { createGaps, type Gaps } from "../gaps.ts";
import type { HarborDatabase } from "./database.ts";
import { hashOf } from "./encryption.ts";
import type { Row } from "./queries.ts";

export interface Accounts {
  /** The start of the `origin` of every user of this Harbor. It does not depend on Harbor's URL. */
  readonly source: string;
  /** The name of Harbor's initial administrator, who is not in `users`. */
  readonly admin: string;
  readonly users: readonly ApiUserImport[];
  /** The names of Harbor's users by origin, including those that cannot be imported. */
  readonly origins: ReadonlyMap<string, string>;
  /** False if a user could not be read. */
  readonly hasAllUsers: boolean;
  readonly robots: readonly ApiRobotImport[];
  readonly settings: Settings;
  readonly database: HarborDatabase | null;
  readonly findings: readonly Finding[];
}

/** Harbor has other settings than Sampan, so this is not the type of Sampan's route. */
export type Settings = Readonly<Record<string, { readonly value?: unknown } | undefined>>;

interface Harbor {
  readonly api: Api;
  readonly database: HarborDatabase | null;
  readonly settings: Settings;
  readonly findings: Finding[];
}

const secondsPerDay = 86_400;
/** Every time zone's offset is a multiple of this. */
const zoneStepMs = 15 * 60_000;

export function listHarborProjects(harbor: Api): Promise<ApiProject[]> {
  // Sampan's route has no `with_detail`.
  const query = { with_detail: false, page_size: pageSize };
  return list(harbor, "GET /projects", { query });
}

/** Throws an `IoError` if the database is that of another Harbor. */
export async function readAccounts(
  api: Api,
  database: HarborDatabase | null,
  known?: { readonly gaps: Gaps; readonly projects: readonly ApiProject[] },
): Promise<Accounts> {
  const admin = await send(api, "GET /users/:user", { params: { user: 1 } });
  if (database !== null && !isRowOf(database.find("user", admin.username), admin)) {
    throw new IoError(
      "invalid",
      `the database does not belong to the Harbor at ${api.url}: they were installed at different times`,
    );
  }
  const settings: Settings = await send(api, "GET /configurations");
  const harbor: Harbor = { api, database, settings, findings: [] };
  const gaps =
    known?.gaps ??
    createGaps(api, (type, subject, message) => harbor.findings.push({ type, subject, message }));
  const source = `harbor/${Date.parse(admin.creation_time ?? "")}/`;
  const users: ApiUserImport[] = [];
  const origins = new Map<string, string>();
  const listUsers = (from: Api) => list(from, "GET /users", { query: { sort: "user_id" } });
  for (const user of await gaps.read([userKind], listUsers, ({ username }) => username)) {
    const origin = source + user.user_id;
    if (user.user_id === admin.user_id || origins.has(origin)) continue;
    origins.set(origin, user.username);
    const { username, email = "", realname = "", comment = "", sysadmin_flag } = user;
    const profile = { origin, username, email, realname, comment, sysadmin_flag, disabled: false };
    const login = await loginOf(harbor, user);
    if (typeof login !== "string") users.push({ ...profile, ...login });
    else harbor.findings.push({ type: "missing", subject: `user ${username}`, message: login });
  }
  const projects = known?.projects ?? (await listHarborProjects(api));
  const robots = await readRobots(harbor, gaps, projects);
  const findings = [...harbor.findings, ...unusedRows(database)];
  const people = { admin: admin.username, users, origins, hasAllUsers: gaps.isComplete(userKind) };
  return { source, ...people, robots, settings, database, findings };
}

/** Tells an account from another one of the same name. Harbor stores its times without a zone. */
function isRowOf(row: Row | undefined, { creation_time = "" }: ApiUser | ApiRobot): row is Row {
  return (Date.parse(creation_time) - Number(row?.created)) % zoneStepMs === 0;
}

/** Returns the reason if the user cannot log in to Sampan. */
async function loginOf(harbor: Harbor, user: ApiUser): Promise<Partial<ApiUserImport> | string> {
  const mode = harbor.settings["auth_mode"]?.value;
  const row = harbor.database?.find("user", user.username);
  const hasRow = isRowOf(row, user);
  if (mode === "ldap_auth") return { ldap: true };
  if (mode === "oidc_auth")
    return oidcLoginOf(hasRow ? harbor : { ...harbor, database: null }, user);
  if (mode !== "db_auth")
    return `Sampan has no auth_mode ${mode}; use LDAP, OIDC or local accounts`;
  const hash = hasRow ? hashOf(row) : null;
  return hash === null ? {} : { password_hash: hash };
}

async function oidcLoginOf({ api, database, settings }: Harbor, user: ApiUser) {
  const stored = (kind: Row["kind"]) => database?.find(kind, user.username)?.value;
  const { subiss, secret } =
    database === null
      ? await readOidcMeta(api, user)
      : { subiss: stored("OIDC subject"), secret: stored("CLI secret") };
  if (!subiss) return "it has no identity at the OIDC provider";
  // Harbor joins the subject and the issuer without a separator.
  const issuer = String(settings["oidc_endpoint"]?.value).replace(/\/+$/, "");
  const joined = subiss.replace(/\/+$/, "");
  if (!joined.endsWith(issuer)) return `it belongs to another OIDC provider than ${issuer}`;
  const tokens = tokensIn(stored("OIDC tokens") ?? "");
  const credentials = { ...(secret ? { cli_secret: secret } : {}), ...(tokens ? { tokens } : {}) };
  return { oidc: { issuer, subject: joined.slice(0, -issuer.length), ...credentials } };
}

async function readOidcMeta(
  api: Api,
  user: ApiUser,
): Promise<{ subiss?: string; secret?: string }> {
  try {
    return (
      (await send(api, "GET /users/:user", { params: { user: user.user_id } })).oidc_user_meta ?? {}
    );
  } catch (error) {
    // Harbor responds with 500 for a user without an OIDC identity.
    if (error instanceof ApiError && [404, 500].includes(error.status)) return {};
    throw error;
  }
}

function tokensIn(json: string): ApiOidcTokens | null {
  try {
    const { access_token, refresh_token, id_token, expiry } = JSON.parse(json);
    return { access_token, refresh_token, id_token, expiry };
  } catch {
    return null;
  }
}

async function readRobots(
  { database, settings, findings }: Harbor,
  gaps: Gaps,
  projects: readonly ApiProject[],
) {
  const prefix = String(settings["robot_name_prefix"]?.value ?? "");
  const robots: ApiRobotImport[] = [];
  for (const project of [null, ...projects]) {
    const filter = project ? `Level=project,ProjectID=${project.project_id}` : "Level=system";
    const listed = await gaps.read(
      project ? [projectRobot, project.name] : [robotKind],
      (api) => list(api, "GET /robots", { query: { q: filter } }),
      ({ name }) => name.slice(prefix.length + (project ? project.name.length + 1 : 0)),
    );
    for (const robot of listed) {
      if (!robot.editable) {
        const message = "its secret is a token from before Harbor 2.2; create a new robot";
        findings.push({ type: "missing", subject: `robot ${robot.name}`, message });
        continue;
      }
      const name = robot.name.slice(prefix.length);
      const row = database?.find("robot", name);
      const hash = isRowOf(row, robot) ? hashOf(row) : null;
      const start = { name, created_at: startOf(robot) };
      robots.push(hash === null ? start : { ...start, secret_hash: hash });
      if ((robot.duration === -1) !== (robot.expires_at === -1)) {
        const message = "its duration and its expiry disagree in Harbor; the duration applies";
        findings.push({ type: "changed", subject: `robot ${name}`, message });
      }
    }
  }
  return robots;
}

/** Sampan counts the duration from the creation, so this time gives the robot the same expiry. */
function startOf({
  duration,
  expires_at: expiresS,
  creation_time: created = "",
}: ApiRobot): number {
  if (duration !== null && duration > 0 && expiresS !== -1)
    return Math.max(0, expiresS - duration * secondsPerDay);
  return Math.floor(Date.parse(created) / 1000);
}

function unusedRows(database: HarborDatabase | null): Finding[] {
  const reasons = [
    ["deleted user", "Harbor keeps their records, but they cannot log in"],
    ["internal robot", "Harbor creates them for its own scans"],
  ] as const;
  return reasons.flatMap(([kind, reason]) => {
    const count = database?.all(kind).length ?? 0;
    const message = `${count} left out: ${reason}`;
    return count === 0 ? [] : { type: "changed", subject: `${kind}s`, message };
  });
}
