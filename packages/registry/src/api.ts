// The management API as its clients see it. The types come from the server's routes, but nothing of the
// server is loaded at run time, so that this file also works in a browser.

import { apiBase, type Sent } from "./base/schema/api.ts";

export { type ErrorCode, errorCodeOf } from "./base/schema/error-codes.ts";
export { contentOf, hasSameContent, unknownETag } from "./base/schema/record-content.ts";

/** The typed routes that a file exports: alone, in a list, or from a function. */
type In<File> = RoutesOf<File[keyof File]>;
type RoutesOf<Export> = Export extends (...args: never) => infer Made
  ? Listed<Made>
  : Listed<Export>;
type Listed<Value> = Value extends readonly (infer Item)[] ? IfTyped<Item> : IfTyped<Value>;
type IfTyped<Value> = Value extends { readonly operation: string }
  ? "shape" extends keyof Value
    ? Value
    : never
  : never;

/** Every file that declares routes, except Helm's /chartrepo. api.test.ts fails if one is missing. */
type AnyRoute =
  | In<typeof import("./access/access-report/report.api.ts")>
  | In<typeof import("./access/account-import/account-import.api.ts")>
  | In<typeof import("./security/advisories/advisories.api.ts")>
  | In<typeof import("./content/artifacts/additions/additions.api.ts")>
  | In<typeof import("./content/artifacts/artifacts.api.ts")>
  | In<typeof import("./content/artifacts/copy/copy.api.ts")>
  | In<typeof import("./content/artifacts/icons/icons.api.ts")>
  | In<typeof import("./content/artifacts/policy-violations.api.ts")>
  | In<typeof import("./content/artifacts/repositories/repositories.api.ts")>
  | In<typeof import("./content/artifacts/repositories/size.api.ts")>
  | In<typeof import("./content/artifacts/search/search.api.ts")>
  | In<typeof import("./content/artifacts/tags/repository-tags.api.ts")>
  | In<typeof import("./content/artifacts/tags/rule-matches.api.ts")>
  | In<typeof import("./content/artifacts/tags/tags.api.ts")>
  | In<typeof import("./operation/audit/audit.api.ts")>
  | In<typeof import("./operation/audit/purge-audit.api.ts")>
  | In<typeof import("./recovery/backup/backup.api.ts")>
  | In<typeof import("./recovery/backup/status.api.ts")>
  | In<typeof import("./recovery/clocks/clocks.api.ts")>
  | In<typeof import("./recovery/replay/comparison.api.ts")>
  | In<typeof import("./operation/blocks/blocks.api.ts")>
  | In<typeof import("./remote/blocks/exchange.api.ts")>
  | In<typeof import("./operation/configuration/configuration.api.ts")>
  | In<typeof import("./recovery/copies/copies.api.ts")>
  | In<typeof import("./operation/damaged-records/repair.api.ts")>
  | In<typeof import("./content/gc/gc.api.ts")>
  | In<typeof import("./content/running/in-use.api.ts")>
  | In<typeof import("./content/running/silence.api.ts")>
  | In<typeof import("./access/groups/groups.api.ts")>
  | In<typeof import("./operation/health/diagnosis.api.ts")>
  | In<typeof import("./operation/health/health.api.ts")>
  | In<typeof import("./content/immutability/immutable.api.ts")>
  | In<typeof import("./projects/imports/ledger.api.ts")>
  | In<typeof import("./projects/imports/imported-content.api.ts")>
  | In<typeof import("./projects/imports/ids.api.ts")>
  | In<typeof import("./operation/infrastructure/history.api.ts")>
  | In<typeof import("./operation/infrastructure/infrastructure.api.ts")>
  | In<typeof import("./operation/infrastructure/roll-outs.api.ts")>
  | In<typeof import("./operation/infrastructure/store.api.ts")>
  | In<typeof import("./operation/keys/keys.api.ts")>
  | In<typeof import("./content/labels/artifact-labels.api.ts")>
  | In<typeof import("./content/labels/labels.api.ts")>
  | In<typeof import("./content/lazy-pull/lazy-pull.api.ts")>
  | In<typeof import("./access/ldap/ldap.api.ts")>
  | In<typeof import("./access/logins/access-tokens.api.ts")>
  | In<typeof import("./access/logins/browser-login.api.ts")>
  | In<typeof import("./access/logins/token.api.ts")>
  | In<typeof import("./recovery/lost-commits/lost-commits.api.ts")>
  | In<typeof import("./access/members/members.api.ts")>
  | In<typeof import("./access/oidc/oidc.api.ts")>
  | In<typeof import("./delivery/preheat/executions.api.ts")>
  | In<typeof import("./delivery/preheat/instances.api.ts")>
  | In<typeof import("./delivery/preheat/policies.api.ts")>
  | In<typeof import("./projects/settings/metadatas.api.ts")>
  | In<typeof import("./projects/lifecycle/project-summary.api.ts")>
  | In<typeof import("./projects/lifecycle/projects.api.ts")>
  | In<typeof import("./content/quotas/quotas.api.ts")>
  | In<typeof import("./remote/registries/registries.api.ts")>
  | In<typeof import("./remote/replication/executions/executions.api.ts")>
  | In<typeof import("./remote/replication/policies/policies.api.ts")>
  | In<typeof import("./projects/settings/following.api.ts")>
  | In<typeof import("./delivery/retention/executions.api.ts")>
  | In<typeof import("./delivery/retention/policies.api.ts")>
  | In<typeof import("./delivery/retention/pull-times.api.ts")>
  | In<typeof import("./access/robots/permissions.api.ts")>
  | In<typeof import("./access/robots/robots.api.ts")>
  | In<typeof import("./access/robots/user-robots.api.ts")>
  | In<typeof import("./access/roles/roles.api.ts")>
  | In<typeof import("./remote/routing/overrides.api.ts")>
  | In<typeof import("./remote/routing/release.api.ts")>
  | In<typeof import("./remote/routing/reserved-hosts.api.ts")>
  | In<typeof import("./remote/routing/reserved-names.api.ts")>
  | In<typeof import("./content/running/reports.api.ts")>
  | In<typeof import("./security/sbom/sbom.api.ts")>
  | In<typeof import("./security/scanners/scanners.api.ts")>
  | In<typeof import("./security/scanning/reports/report.api.ts")>
  | In<typeof import("./security/scanning/scans/scan-all.api.ts")>
  | In<typeof import("./security/scanning/scans/scans.api.ts")>
  | In<typeof import("./access/second-factor/second-factor.api.ts")>
  | In<typeof import("./security/security-hub/affected.api.ts")>
  | In<typeof import("./security/security-hub/export.api.ts")>
  | In<typeof import("./security/security-hub/packages.api.ts")>
  | In<typeof import("./security/security-hub/running.api.ts")>
  | In<typeof import("./content/running/where.api.ts")>
  | In<typeof import("./security/security-hub/security-hub.api.ts")>
  | In<typeof import("./security/security-hub/unscanned.api.ts")>
  | In<typeof import("./security/signing/signers.api.ts")>
  | In<typeof import("./operation/storage/scrub/scrub.api.ts")>
  | In<typeof import("./operation/storage/storage.api.ts")>
  | In<typeof import("./operation/swarm-actions/jobs.api.ts")>
  | In<typeof import("./operation/swarm-actions/nodes.api.ts")>
  | In<typeof import("./operation/swarm-blocks/pending.api.ts")>
  | In<typeof import("./projects/system-policy/policies.api.ts")>
  | In<typeof import("./operation/system/job-service.api.ts")>
  | In<typeof import("./operation/system/overview.api.ts")>
  | In<typeof import("./operation/system/system.api.ts")>
  | In<typeof import("./content/tag-history/history.api.ts")>
  | In<typeof import("./projects/undo/rollback.api.ts")>
  | In<typeof import("./content/trash/entries/entries.api.ts")>
  | In<typeof import("./projects/undo/plans/restores.api.ts")>
  | In<typeof import("./projects/undo/projects/projects.api.ts")>
  | In<typeof import("./projects/undo/restore/restore.api.ts")>
  | In<typeof import("./content/trash/space/status.api.ts")>
  | In<typeof import("./access/users/account.api.ts")>
  | In<typeof import("./access/users/cli-secret.api.ts")>
  | In<typeof import("./access/users/users.api.ts")>
  | In<typeof import("./projects/settings/allowlist-changes.api.ts")>
  | In<typeof import("./security/vulnerability-policy/system-allowlist.api.ts")>
  | In<typeof import("./security/vulnerability-policy/vex.api.ts")>
  | In<typeof import("./delivery/webhooks/deliveries.api.ts")>
  | In<typeof import("./delivery/webhooks/policies.api.ts")>
  | import("./delivery/webhooks/system.api.ts").SystemWebhookRoute
  | In<typeof import("./access/workload-identity/rules.api.ts")>
  | In<typeof import("./access/api/openapi.ts")>;

type Relative<Path> = Path extends `${typeof apiBase}${infer Rest}` ? Rest : Path & string;

type ShapesByEndpoint = {
  [Each in AnyRoute as `${Each["method"]} ${Relative<Each["path"]>}`]: NonNullable<Each["shape"]>;
};

/** The compiler caches the keys of an interface, but maps all routes again at each use of the type above. */
interface Shapes extends ShapesByEndpoint {}

/** A method and a path, such as "GET /labels/:label". Paths under /api/v2.0 leave that out. */
export type Endpoint = keyof Shapes;
export type ReadEndpoint = Extract<Endpoint, `GET ${string}`>;

type Part<E extends Endpoint, Name extends string> = E extends unknown
  ? Shapes[E] extends { readonly [Key in Name]: infer Value }
    ? Value
    : undefined
  : never;

type NamesIn<Path> = Path extends `${string}/:${infer Rest}`
  ? Rest extends `${infer Name}/${infer Tail}`
    ? Name | NamesIn<`/${Tail}`>
    : Rest
  : never;

/** The values of the path's parameters, not encoded. In a path, a number and its text are the same. */
export type ParamsOf<E extends Endpoint> = { readonly [Name in NamesIn<E>]: string | number };
/** A field with a default is optional. Like the next two, it is undefined if the route has none. */
export type QueryOf<E extends Endpoint> = Sent<Part<E, "query">>;
export type BodyOf<E extends Endpoint> = Sent<Part<E, "body">>;
export type ReplyOf<E extends Endpoint> = Part<E, "reply">;
/** An element of a reply that is a list. */
export type ItemOf<E extends Endpoint> = ElementOf<ReplyOf<E>>;
type ElementOf<List> = List extends readonly (infer Item)[] ? Item : never;

/** The parts that the route has. The query is optional unless one of its fields is required. */
export type RequestOf<E extends Endpoint> = ([NamesIn<E>] extends [never]
  ? { readonly params?: undefined }
  : { readonly params: ParamsOf<E> }) &
  (undefined extends QueryOf<E>
    ? { readonly query?: undefined }
    : Record<never, never> extends QueryOf<E>
      ? { readonly query?: QueryOf<E> | undefined }
      : { readonly query: QueryOf<E> }) &
  ([BodyOf<E>] extends [undefined]
    ? { readonly body?: undefined }
    : null extends BodyOf<E>
      ? { readonly body?: BodyOf<E> }
      : { readonly body: BodyOf<E> });

/** The parts of a request to any route. */
export interface AnyParts {
  readonly params?: object | undefined;
  readonly query?: unknown;
  readonly body?: unknown;
}

/** The arguments after the endpoint: one object, which can be omitted if it has no required field. */
export type Rest<Options> =
  Record<never, never> extends Options ? [options?: Options] : [options: Options];

export interface RequestLine {
  readonly method: "GET" | "HEAD" | "POST" | "PUT" | "PATCH" | "DELETE";
  /** The whole path, with the query. */
  readonly path: string;
}

/** Thrown for a parameter that would make the request address something else. */
export class InvalidNameError extends Error {}

const outsideBase = /^\/(?:api|c|service)\//;

/**
 * Fills in the parameters, and appends the query's fields that are neither undefined nor null. `RequestOf`
 * gives the types of both.
 */
export function requestLine(endpoint: Endpoint, request: AnyParts = {}): RequestLine {
  const [method, pattern] = endpoint.split(" ") as [RequestLine["method"], string];
  const params = new Map<string, unknown>(Object.entries(request.params ?? {}));
  const path = pattern.replace(/:(\w+)/g, (_, name: string) => encodeParam(name, params.get(name)));
  const query = new URLSearchParams();
  for (const [name, value] of Object.entries(request.query ?? {})) {
    for (const each of [value ?? []].flat()) query.append(name, String(each));
  }
  const base = outsideBase.test(pattern) ? "" : apiBase;
  return { method, path: `${base}${path}${query.size === 0 ? "" : `?${query}`}` };
}

function encodeParam(name: string, value: unknown): string {
  const text = String(value ?? "");
  // URLs normalize dot segments even if encoded, and an empty name would address the whole list.
  if (/^\.{0,2}$/.test(text)) throw new InvalidNameError(`invalid name "${text}"`);
  const once = encodeURIComponent(text);
  // Harbor requires this, because its router decodes %2F before it splits the path.
  return name === "repository" ? encodeURIComponent(once) : once;
}

export const repositoryRoute = "/projects/:project/repositories/:repository";
export const artifactRoute = `${repositoryRoute}/artifacts/:reference` as const;

export interface RepositoryRef {
  readonly project: string;
  /** The name without the project; it may contain slashes. */
  readonly repository: string;
}

export interface ArtifactRef extends RepositoryRef {
  /** A tag or a digest. */
  readonly reference: string;
}

/** `name` is the full name, with the project. */
export function repositoryParams(name: string): RepositoryRef {
  const [project = "", ...rest] = name.split("/");
  return { project, repository: rest.join("/") };
}

export function artifactParams(repository: string, reference: string): ArtifactRef {
  return { ...repositoryParams(repository), reference };
}

/** Selects between the routes of a project and the same routes of the system. */
export function ownerOf(project: string | undefined) {
  const route = project === undefined ? "/system" : "/projects/:project";
  return { route, params: { project: project ?? "" } } as const;
}
