// The Fastify instance that serves the management API (/api/v2.0, /service/token, /c and /chartrepo). It
// routes, validates, authenticates and authorizes each request, then calls the handler of a feature's route.

import type { IncomingMessage, ServerResponse } from "node:http";
import { type Env, err, errorMessage, ok, type Result } from "@sampan/env";
import { memoryBudget } from "@sampan/env/memory";
import type { FastifyInstance, FastifyReply, FastifyRequest } from "fastify";
import {
  type Admitted,
  type AnyReply,
  type ApiReply,
  type ApiRequest,
  authorize,
  type Context,
  createAllowedMethods,
  createRouter,
  denyAnonymous,
  failed,
  headersFor,
  identifyCaller,
  isSearch,
  normalizePaging,
  openApiRoute,
  parseBoolean,
  ResponseLimits,
  type Route,
  reserved,
  routeOptionsOf,
  routerOptions,
  sendReply,
  withCode,
  withConditions,
} from "../access/index.ts";
import {
  apiBase,
  clientAddressOf,
  createOriginOf,
  isCrossSite,
  messageIn,
  noRepositories,
  noteUserOf,
  overloadMessage,
  pathOf,
  type RequestOutcomes,
  type Step,
  type WriteAdmission,
} from "../base/index.ts";
import { decodeAgain } from "../content/index.ts";
import { withRecording } from "./audit/recording/recording.api.ts";
import { salvageRecords } from "./damaged-records/salvage.api.ts";
import { warnOfUnapplied } from "./system/unapplied.api.ts";

export interface Management {
  /** Resolves when the routes are compiled. Do not call `routing` before that. */
  ready(): Promise<void>;
  /** Serves one request. An unknown route gets a 404 in Harbor's error format. */
  routing(request: IncomingMessage, response: ServerResponse): void;
  close(): Promise<void>;
}

export interface ManagementOptions {
  /** Product version, for systeminfo. */
  readonly version: string;
  /** The URL at which clients reach the registry. If null, it is read from each request. */
  readonly externalUrl: string | null;
  /** Called with the operation of each request that matches a route. */
  readonly onRoute?: ((request: IncomingMessage, operation: string) => void) | undefined;
}

export interface ManagementDeps extends Pick<Context, "store" | "auth" | "jobs"> {
  readonly routes: readonly Route[];
  /** If absent, the token requests of pushes are neither paced nor refused. */
  readonly writes?: WriteAdmission;
  readonly outcomes?: RequestOutcomes | undefined;
}

export function createManagement(
  env: Env,
  deps: ManagementDeps,
  options: ManagementOptions,
): Management {
  const { store, auth, jobs } = deps;
  const originOf = createOriginOf(options.externalUrl);
  const context: Context = { env, store, auth, jobs, originOf, version: options.version };
  const routes: readonly Route[] = [
    ...withRecording(withConditions(deps.routes)),
    openApiRoute(() => routes),
  ];
  const limits: Limits = {
    anonymous: new ResponseLimits(memoryBudget(env)),
    authenticated: new ResponseLimits(memoryBudget(env)),
    writes: deps.writes,
  };
  const app = createRouter(env, send);
  // A cross-site page can send forms and text/plain without a CORS preflight.
  app.removeContentTypeParser("text/plain");
  allowEmptyJson(app);
  const { onRoute } = options;
  if (onRoute !== undefined) {
    app.addHook<object, { operation?: string }>("onRequest", async ({ raw, routeOptions }) => {
      if (routeOptions.config.operation !== undefined) onRoute(raw, routeOptions.config.operation);
    });
  }
  app.addHook("onRequest", async (request, reply) =>
    isCrossSite(request.method, request.headers, context.originOf)
      ? send(
          reply,
          withCode(
            "cross-site",
            failed("forbidden", "cross-site requests cannot modify the registry"),
          ),
        )
      : undefined,
  );
  refuseOtherMethods(app, routes);
  if (deps.outcomes !== undefined) countLogins(app, deps.outcomes);
  for (const route of routes.filter(({ takesForm }) => takesForm !== true)) {
    addRoute(app, context, route, limits);
  }
  app.register(async (forms) => {
    addFormParser(forms);
    for (const route of routes.filter(({ takesForm }) => takesForm === true)) {
      addRoute(forms, context, route, limits);
    }
  });
  return {
    ready: async () => {
      await app.ready();
    },
    routing: (request, response) => app.routing(request, response),
    close: () => app.close(),
  };
}

function countLogins(app: FastifyInstance, outcomes: RequestOutcomes): void {
  const causes = new WeakMap<FastifyRequest, string>();
  app.addHook("onError", (request, _reply, error, done) => {
    causes.set(request, errorMessage(error));
    done();
  });
  app.addHook("onSend", (request, { statusCode }, body, done) => {
    const step = loginStepOf(request);
    if (step !== null) {
      const cause = statusCode < 500 ? undefined : (causes.get(request) ?? messageIn(body));
      outcomes.record(step, statusCode, cause);
    }
    done();
  });
}

function loginStepOf({ method, headers, raw }: FastifyRequest): Step | null {
  const path = pathOf(raw);
  if (path === "/c/login" || path.startsWith("/c/oidc/")) return "portal logins";
  if (path !== "/service/token") return null;
  const isAnonymous = method === "GET" && headers.authorization === undefined;
  return isAnonymous ? "anonymous token requests" : "client logins";
}

/**
 * Clients generated from Harbor's API spec send `application/json` even without a body, as in
 * DELETE.
 */
function allowEmptyJson(app: FastifyInstance): void {
  const parse = app.getDefaultJsonParser("error", "error");
  app.removeContentTypeParser("application/json");
  app.addContentTypeParser("application/json", { parseAs: "string" }, (request, body, done) =>
    body === "" ? done(null) : parse(request, String(body), done),
  );
}

function addFormParser(app: FastifyInstance): void {
  app.addContentTypeParser(
    "application/x-www-form-urlencoded",
    { parseAs: "string" },
    (_request, body, done) => done(null, formOf(String(body))),
  );
}

/** A repeated parameter becomes a list. */
function formOf(body: string): Record<string, string | string[]> {
  const form = new URLSearchParams(body);
  const entries = [...new Set(form.keys())].map((name) => {
    const values = form.getAll(name);
    return [name, values.length === 1 ? (values[0] ?? "") : values] as const;
  });
  return Object.fromEntries(entries);
}

interface Limits {
  readonly anonymous: ResponseLimits;
  readonly authenticated: ResponseLimits;
  readonly writes: WriteAdmission | undefined;
}

function addRoute(app: FastifyInstance, context: Context, route: Route, limits: Limits): void {
  app.route({
    ...routeOptionsOf(route),
    handler: async (request, reply) => {
      const { writes } = limits;
      const run = () => serve(context, route, reply, limits);
      const isPush = writes !== undefined && route.startsPush?.(request) === true;
      return send(reply, await (isPush ? asNewPush(writes, run) : run()));
    },
  });
}

/** Waits for a turn or refuses, before a password is checked, the store is read or a token is signed. */
async function asNewPush(writes: WriteAdmission, run: () => Promise<AnyReply>): Promise<AnyReply> {
  const write = { method: "POST", waitsForClient: false };
  const turn = writes.enter(write);
  if (turn === null) return failed("unavailable", overloadMessage, { "Retry-After": "1" });
  try {
    await turn;
    return await run();
  } finally {
    writes.leave(write);
  }
}

/**
 * Responds 405 with `Allow` (RFC 9110, section 15.5.6), before reading the body or the credentials.
 */
function refuseOtherMethods(app: FastifyInstance, routes: readonly Route[]): void {
  const allowedFor = createAllowedMethods(routes, routerOptions);
  app.addHook("onRequest", ({ method, url }, reply, done) => {
    const allowed = allowedFor(url);
    if (allowed === null || allowed.includes(method)) return done();
    const message = `method ${method} is not allowed on this endpoint`;
    send(reply, failed("method-not-allowed", message, { Allow: allowed.join(", ") }));
  });
}

async function serve(
  context: Context,
  route: Route,
  { request, raw: response }: FastifyReply,
  allLimits: Limits,
): Promise<AnyReply> {
  const admitted = await admit(context, route, { request, isRevalidation: false });
  if (!admitted.ok) return admitted.error;
  const changes = isChange(route);
  // Handlers that do their own authorization do not check the limits of access tokens.
  const { identity } = admitted.value;
  const isLimited = identity.type === "user" && identity.limit !== undefined;
  if (changes && isLimited && typeof route.access === "string") {
    return failed(
      "forbidden",
      "a limited access token cannot perform this operation; log in with your password",
    );
  }
  if (changes && (await context.auth.configuration()).read_only) {
    return failed("denied", "the registry is in read-only mode; changes are not allowed");
  }
  const limits = identity.type === "anonymous" ? allLimits.anonymous : allLimits.authenticated;
  const apiRequest: ApiRequest = {
    params: request.params,
    query: normalizePaging(request.query),
    body: request.body,
    headers: request.headers,
    url: request.url,
    ...admitted.value,
    clientAddress: clientAddressOf(request.raw),
    noteUser: noteUserOf(request.raw),
    admitAgain: async () => {
      const again = await admit(context, route, { request, isRevalidation: true });
      return again.ok ? again.value : null;
    },
    reserve: (bytes) => limits.reserve(response, bytes),
  };
  const run = async () =>
    warnOfUnapplied(route.operation, apiRequest, await route.handle(context, apiRequest));
  if (route.method === "GET") {
    const handle = async () => reserved(await run(), apiRequest);
    // Health checks and logins must not queue behind lists.
    if (route.access === "open" || !route.path.startsWith(apiBase)) return handle();
    return limits.run(isSearch(request.query) ? "search" : "read", response, handle);
  }
  const answer = await run();
  // Skipped after a 4xx, or any client could force a revalidation of all credentials with denied
  // requests.
  const isRefused = answer.status >= 400 && answer.status < 500;
  if (changes && !isRefused) context.auth.revalidate();
  return answer;
}

function isChange({ method, evenReadOnly }: Route): boolean {
  return method !== "GET" && method !== "HEAD" && evenReadOnly !== true;
}

/**
 * Authenticates and authorizes the request. Returns the identity and project, or the error
 * response.
 */
async function admit(
  context: Context,
  { access, operation, identify }: Route,
  {
    request,
    isRevalidation,
  }: { readonly request: FastifyRequest; readonly isRevalidation: boolean },
): Promise<Result<Admitted, ApiReply>> {
  const outside = { project: null, repositories: noRepositories };
  if (access === "open") return ok({ identity: { type: "anonymous" }, ...outside });
  const identified = await identifyCaller(context, request, { isRevalidation, identify });
  if (!identified.ok) return identified;
  const identity = identified.value;
  const denied = await denyAnonymous(context, operation, identity);
  if (denied !== null) return err(denied);
  const params = request.params as Record<string, string | undefined>;
  const isName = parseBoolean(request.headers["x-is-resource-name"]);
  await salvageRecords(context, { operation, identity, params, isName });
  const { project: named = "", repository } = params;
  const authorized = await authorize(context, access, {
    identity,
    project: String(named),
    repository: repository === undefined ? undefined : `${named}/${decodeAgain(repository)}`,
    isName,
  });
  if (!authorized.ok) return authorized;
  if (authorized.value === null) return ok({ identity, ...outside });
  const { repositories, ...project } = authorized.value;
  return ok({ identity, project, repositories });
}

function send(reply: FastifyReply, answer: AnyReply): FastifyReply {
  return sendReply(reply, { ...answer, headers: headersFor(reply.request, answer) });
}
