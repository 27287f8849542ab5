// The signed-in user, the current project, and what the user may do.

import { selects } from "@sampan/registry/doublestar";
import type { ApiPermission, ApiProject, ApiSystemInfo, ApiUser } from "@sampan/registry/schema";
import { type Context, createContext, use } from "react";
import { ApiError, send } from "./client.ts";
import { consolePart } from "./console.ts";

export interface Session {
  /** Null for a visitor, and if the registry runs without authentication. */
  readonly user: ApiUser | null;
  readonly isAdmin: boolean;
  readonly info: ApiSystemInfo;
  /** The host and port to put in `docker pull` commands. */
  readonly registryHost: string;
  /** True if clients reach the registry without TLS. */
  readonly isPlainHttp: boolean;
}

export interface ProjectScope {
  readonly project: ApiProject;
  /** Takes a name such as `artifact:delete`. On a repository's pages, it is for that one. */
  can(permission: `${string}:${string}`): boolean;
  /** Returns the patterns of the only repositories in which the user has the permission, if limited. */
  limitOf(permission: `${string}:${string}`): readonly string[] | undefined;
}

export const SessionContext: Context<Session | null> = createContext<Session | null>(null);
export const ProjectContext: Context<ProjectScope | null> = createContext<ProjectScope | null>(
  null,
);

export function useSession(): Session {
  return required(use(SessionContext), "useSession");
}

/** For pages below /projects/NAME. */
export function useProject(): ProjectScope {
  return required(use(ProjectContext), "useProject");
}

/** For pages that a project and the system share. Only administrators reach those of the system. */
export function useCan(): ProjectScope["can"] {
  return use(ProjectContext)?.can ?? (() => true);
}

function required<Value>(value: Value | null, hook: string): Value {
  if (value === null) throw new Error(`${hook} was called outside its provider`);
  return value;
}

export async function loadSession(): Promise<Session> {
  // A console has only an administrator's pages, and its server decides what they reveal.
  if (consolePart !== null) {
    const info = { auth_mode: "", self_registration: false };
    return { user: null, isAdmin: true, info, registryHost: "", isPlainHttp: true };
  }
  const info = await send("GET /systeminfo");
  const isOpen = info.sampan_auth === "none";
  // Only authenticated callers get the version, so a visitor causes no 401 in the console.
  const user = isOpen || info.sampan_version === undefined ? null : await loadUser();
  const registryHost = info.registry_url ?? location.host;
  const isAdmin = isOpen || user?.sysadmin_flag === true || user?.admin_role_in_auth === true;
  const isPlainHttp = (info.external_url ?? location.origin).startsWith("http:");
  return { user, info, registryHost, isPlainHttp, isAdmin };
}

function loadUser(): Promise<ApiUser | null> {
  return send("GET /users/current").catch((error: unknown) => {
    if (error instanceof ApiError && error.status === 401) return null;
    throw error;
  });
}

/** What a visitor may do in a public project. The API lists permissions only for users. */
const visitorPermissions = [
  "project:read",
  "repository:list",
  "repository:pull",
  "artifact:list",
  "artifact:read",
  "artifact-addition:read",
  "tag:list",
  "label:list",
  "accessory:list",
];

export function projectScope(
  project: ApiProject,
  session: Session,
  permissions: readonly ApiPermission[] | undefined,
  repository = "",
): ProjectScope {
  const limits = new Map(
    permissions?.map((each) => [`${each.resource}:${each.action}`, each.repositories]) ??
      visitorPermissions.map((name) => [name, undefined]),
  );
  const isHere = (pattern: string) =>
    repository === "" || selects({ pattern, excludes: false })(repository);
  return {
    project,
    can: (permission) =>
      session.isAdmin || (limits.get(permission)?.some(isHere) ?? limits.has(permission)),
    limitOf: (permission) => limits.get(permission),
  };
}
