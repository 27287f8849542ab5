// Declares the routes of the management API. A route is a table row that the router, the audit log, the
// clients and the reference page all use. Its handler is a plain function from a request to a reply.

import type { IncomingHttpHeaders } from "node:http";
import type { Readable } from "node:stream";
import { assert, type Env } from "@sampan/env";
import type { Reader, Snapshot, Store } from "@sampan/kv/txn";
import type { XStatic } from "typebox/schema";
import {
  type ApiErrors,
  type AuditResourceType,
  type JobWorker,
  type NoteUser,
  type OriginOf,
  type Project,
  type ProjectPermission,
  type RepositoryFilter,
  type Sent,
  type SystemPermission,
  withSnapshot,
} from "../../base/index.ts";
import type { Auth, Identity } from "../auth/auth.ts";
import { actorOf } from "../auth/identity.ts";
import type { ReachableProject } from "../auth/permissions/visible-projects.ts";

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

/** Without `Body`, it is a failure, a text or a response without a body. */
export interface ApiReply<Body = never> {
  readonly status: number;
  /** Appended to the status line, for a client that shows no body. */
  readonly reason?: string | undefined;
  readonly headers?: Readonly<Record<string, string>>;
  /**
   * An object or a boolean is sent as JSON; a string, a stream or a Buffer is sent as it is. A Buffer
   * holds JSON unless the headers give another type. Null sends no body.
   */
  readonly body: Body | Encoded<Body> | ApiErrors | string | Readable | null;
  /** Fields that the audit log records beside those of the request, if the handler writes no event. */
  readonly audited?: Readonly<Record<string, unknown>>;
}

export type ListReply<Item> = ApiReply<readonly Item[]>;

/** The reply of any route. */
export type AnyReply = ApiReply<object | boolean>;

/** The JSON of a `Value`. The field exists only for the compiler. */
export type Encoded<Value, As = Buffer> = As & { readonly encodes: Value };

/** What the audit log records about a request. */
export type Audit =
  /** The type of object that the route acts on. The log has the request's fields as the new values. */
  | AuditResourceType
  /** The log has the object's values from before and after the change. */
  | { readonly resource: AuditResourceType; readonly state: ReadState }
  /** Only the events that the handler writes are logged, if any. */
  | null;

/** Reads an object in the form that the API shows. Returns null if it does not exist. */
export type ReadState = (reader: Reader, call: RouteCall) => Promise<unknown>;

export interface RecordRoute {
  readonly operation: string;
  /** Returns the GET route's path parameters, if the request has them elsewhere. */
  readonly paramsOf?: (request: ApiRequest) => object;
}

export interface ETagSource {
  /** The only fields that the ETag covers, of the body or of each of its items. */
  readonly fields?: readonly string[];
  /** Replaces a handler that does other IO than the reads of a transaction. */
  readonly state?: ReadState;
}

export interface RouteCall {
  readonly context: Context;
  readonly request: ApiRequest;
  readonly route: Route;
  readonly routes: readonly Route[];
}

type Method = "GET" | "HEAD" | "POST" | "PUT" | "PATCH" | "DELETE";

/** JSON Schemas. */
interface Schemas {
  readonly params?: object;
  readonly query?: object;
  readonly body?: object;
  /** The schema of a successful response. Absent if the body is empty or not JSON. */
  readonly reply?: object;
}

interface Row {
  /**
   * Harbor's operationId, or a name that starts with `sampan` for an operation that Harbor lacks.
   */
  readonly operation: string;
  readonly access: Access;
  /** A GET route has it only if it changes something, as when a browser signs in or out. */
  readonly audit?: Audit;
  /**
   * The GET route whose ETag the request may send in If-Match (conditions.ts). For a PUT, PATCH or DELETE
   * whose audit has a `state`, the default is the one on the same path, or else on the parent path.
   */
  readonly record?: RecordRoute | null;
  /** For the GET route of a record, if its ETag cannot come from the whole body and the handler. */
  readonly etag?: ETagSource;
  /**
   * Also accepts a form body. Set it only where the browser's stored credentials are not used
   * (cross-site.ts).
   */
  readonly takesForm?: true;
  /** The route is allowed while the registry is read-only. */
  readonly evenReadOnly?: true;
}

/** A route as the router sees it. Make one with `route`. */
export interface Route<Deps = void> extends Row {
  readonly method: Method;
  readonly path: string;
  readonly schema: Schemas;
  readonly startsPush?: (request: Pick<ApiRequest, "query" | "body">) => boolean;
  /** Accepts a credential that is valid only for this route. Null leaves the header to the usual logins. */
  readonly identify?: (authorization: string) => Promise<Identity | null>;
  readonly handle: (context: Context, request: ApiRequest, deps: Deps) => Promise<AnyReply>;
}

/** A route with the types that api.ts gives to clients. */
export interface Typed<M extends Method, Path extends string, Shape, Deps> extends Route<Deps> {
  readonly method: M;
  readonly path: Path;
  /** It is never set. */
  readonly shape?: Shape;
}

type Part<S, Name extends keyof Schemas> = Name extends keyof S
  ? XStatic<S[Name]> | NullIn<S[Name]>
  : unknown;

/** Such a body may be left out. XStatic drops the null of an object that has properties. */
type NullIn<Schema> = Schema extends { readonly type: readonly ["object", "null"] } ? null : never;

type RequestFor<S> = ApiRequest<Part<S, "params">, Part<S, "query">, Part<S, "body">>;

interface Declaration<M, Path, S, Deps> extends Row {
  readonly method: M;
  readonly path: Path;
  readonly schema: S;
  /** Returns true if the request is the first of a push, which gives way to pulls (write-admission.ts). */
  readonly startsPush?: (request: Pick<RequestFor<NoInfer<S>>, "query" | "body">) => boolean;
  readonly handle: (
    context: Context,
    request: NoInfer<RequestFor<S>>,
    deps: Deps,
  ) => Promise<NoInfer<ApiReply<"reply" extends keyof S ? Sent<XStatic<S["reply"]>> : Buffer>>>;
}

/** A route that can change something must say how it is audited. */
type Audited<M> = M extends "GET" | "HEAD" ? unknown : { readonly audit: Audit };

/**
 * The types of a route's query, body and reply. They are spelled out, because declaration files would
 * otherwise repeat the schemas, which are several times longer.
 */
type ShapeOf<S> = S extends unknown
  ? {
      -readonly [Name in Exclude<keyof S, "params">]: Name extends "reply"
        ? XStatic<S[Name]>
        : WithOptional<XStatic<S[Name]>, Defaulted<S[Name]>> | NullIn<S[Name]>;
    }
  : never;

type Defaulted<Schema> = Schema extends { readonly properties: infer Fields }
  ? {
      [Name in keyof Fields]: Fields[Name] extends { default: unknown } ? Name : never;
    }[keyof Fields]
  : never;

type WithOptional<Value, Names> = [Names] extends [never]
  ? Value
  : Omit<Value, Names & string> & Partial<Pick<Value, Names & keyof Value>> extends infer Both
    ? { [Name in keyof Both]: Both[Name] }
    : never;

/** Declares a route. The handler's request and reply get their types from `schema`. */
export function route<
  M extends Method,
  Path extends string,
  const S extends Schemas,
  Deps = unknown,
>(
  declaration: Declaration<M, Path, S, Deps> & NoInfer<Audited<M>>,
): Typed<M, Path, ShapeOf<S>, Deps> {
  // The router validates each request against the schemas before it calls the handler.
  return declaration as unknown as Typed<M, Path, ShapeOf<S>, Deps>;
}

/** Passes a feature's own dependencies to the handlers of its routes. */
export function withDeps<Deps>(deps: Deps, routes: readonly Route<Deps>[]): Route[] {
  return routes.map((each) => ({
    ...each,
    handle: (context, request) => each.handle(context, request, deps),
  }));
}

/**
 * `Body` comes from the handler's return type, so that a field which the schema lacks is an error. Where the
 * compiler does not know that type, as in a handler without parameters, write `reply<ApiLabel>(…)`.
 */
export function reply<Body = never>(
  status: number,
  body: NoInfer<Body> | string | null,
): ApiReply<Body> {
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

/** Who makes a change, and when. */
export function changeBy(
  context: Context,
  { identity }: Pick<ApiRequest, "identity">,
): { actor: string; nowMs: number } {
  return { actor: actorOf(identity), nowMs: context.env.clock.now() };
}
