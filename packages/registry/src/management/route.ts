// The types of management API routes. A route is a table row that the router, the tests and the
// reference page all use. Its handler is a plain function from a context and a request to a reply.

import type { IncomingHttpHeaders } from "node:http";
import type { Readable } from "node:stream";
import { assert, type Env } from "@sampan/env";
import type { Snapshot, Store } from "@sampan/kv/txn";
import type { Auth, Identity } from "../auth/auth.ts";
import type { ReachableProject } from "../auth/permissions/visible-projects.ts";
import type { ProjectPermission, SystemPermission } from "../core/permission.ts";
import type { RepositoryFilter } from "../core/repository-limit.ts";
import type { Project } from "../features/projects/projects.store.ts";
import type { NoteUser } from "../http/access-log.ts";
import type { OriginOf } from "../http/origin.ts";
import type { JobWorker } from "../jobs/worker.ts";
import { withSnapshot } from "../meta/snapshot.ts";

export type Access =
  /** No authentication; credentials are ignored. */
  | "open"
  /** A caller without credentials is anonymous, and wrong credentials are rejected. */
  | "anyone"
  /** Any authenticated user or robot. */
  | "user"
  /** A system permission, which administrators have and robots can be granted. */
  | { readonly system: SystemPermission }
  /**
   * A permission in the project given by the path parameter `project`. A grant that is limited to
   * repositories counts only if it matches the path parameter `repository`, or if the route is `filtered`:
   * its handler then shows and changes nothing outside `request.repositories`.
   */
  | { readonly project: ProjectPermission; readonly filtered?: true }
  /**
   * The resource is either system-level or in a project, depending on the request. The handler
   * calls `authorize` with the permission that applies. Without `ofSystem`, it is always in a project.
   */
  | { readonly ofSystem?: SystemPermission; readonly ofProject: ProjectPermission };

/** What every handler gets. Anything that only one feature needs goes in that feature's `Deps`. */
export interface Context {
  readonly env: Env;
  readonly store: Store;
  readonly auth: Auth;
  readonly originOf: OriginOf;
  readonly jobs: JobWorker;
  /** Product version. */
  readonly version: string;
}

/** An authenticated and authorized caller. */
export interface Admitted {
  readonly identity: Identity;
  /** The project in the path for a project-level route, and null otherwise. */
  readonly project: Project | null;
  /** The repositories of `project` in which the caller has the route's permission. */
  readonly repositories: RepositoryFilter;
}

export interface ApiRequest<Params = unknown, Query = unknown, Body = unknown> extends Admitted {
  readonly params: Params;
  readonly query: Query;
  readonly body: Body;
  readonly headers: IncomingHttpHeaders;
  /** Path and query as they were sent. */
  readonly url: string;
  /** The client's address, or null if the connection is gone. */
  readonly clientAddress: string | null;
  /** Reports the user to the access log, for a handler that checks a credential itself. */
  readonly noteUser?: NoteUser | undefined;
  /**
   * Authorizes the request again, for a streaming response. Returns null if it would now be denied.
   */
  admitAgain(): Promise<Admitted | null>;
  /**
   * Declares that the response has grown to this many bytes. Throws if that exceeds a limit
   * (response-limits.ts). Only a handler that builds a large body in steps needs to call it.
   */
  reserve(bytes: number): void;
}

export interface ApiReply {
  readonly status: number;
  /** Appended to the status line, for a client that shows no body. */
  readonly reason?: string | undefined;
  readonly headers?: Readonly<Record<string, string>>;
  /**
   * An object or a boolean is sent as JSON; a string, a stream or a Buffer is sent as it is. A Buffer
   * holds JSON unless the headers give another type. Null sends no body.
   */
  readonly body: object | boolean | string | Readable | null;
}

export interface Route<Deps = void> {
  /**
   * Harbor's operationId, or a name that starts with `sampan` for an operation that Harbor lacks.
   */
  readonly operation: string;
  readonly method: "GET" | "HEAD" | "POST" | "PUT" | "PATCH" | "DELETE";
  readonly path: string;
  readonly access: Access;
  /**
   * Also accepts a form body. Set it only where the browser's stored credentials are not used
   * (cross-site.ts).
   */
  readonly takesForm?: true;
  /** The route is allowed while the registry is read-only. */
  readonly evenReadOnly?: true;
  /** Returns true if the request is the first of a push, which gives way to pulls (write-admission.ts). */
  startsPush?(request: Pick<ApiRequest, "query" | "body">): boolean;
  /** JSON Schemas. The handler's request types are derived from the same schemas. */
  readonly schema: {
    readonly params?: object;
    readonly query?: object;
    readonly body?: object;
    /** The schema of a successful response. Absent if the body is empty or plain text. */
    readonly reply?: object;
  };
  handle(context: Context, request: ApiRequest, deps: Deps): Promise<ApiReply>;
}

/** Passes a feature's own dependencies to the handlers of its routes. */
export function withDeps<Deps>(deps: Deps, routes: readonly Route<Deps>[]): Route[] {
  return routes.map((route) => ({
    ...route,
    handle: (context, request) => route.handle(context, request, deps),
  }));
}

export function reply(status: number, body: object | boolean | string | null): ApiReply {
  return { status, body };
}

/** The path parameter of a route inside a project. */
export const projectParams = {
  type: "object",
  required: ["project"],
  properties: { project: { type: "string", maxLength: 255 } },
} as const;

/** Returns the project of a project-level route. */
export function projectIn(request: { readonly project: Project | null }): Project {
  assert(request.project !== null, "the route's access is not one inside a project");
  return request.project;
}

/** Like `projectIn`, together with the repositories that a `filtered` route may touch. */
export function reachedIn(request: Admitted): ReachableProject {
  return { ...projectIn(request), repositories: request.repositories };
}

/** Runs `body` on a snapshot of the store. */
export function read<T>(context: Context, body: (reader: Snapshot) => Promise<T>): Promise<T> {
  return withSnapshot(context.store, body);
}
