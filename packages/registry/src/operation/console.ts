// A console: the portal and the read routes of one part, on the admin port of a process without a registry.
// It has no login, so the sources that it is given must hide what a visitor may not see (ADR 0020).

import type { ServerResponse } from "node:http";
import type { Env, Timer } from "@sampan/env";
import { RateLimiter } from "@sampan/env/async";
import { memoryBudget } from "@sampan/env/memory";
import {
  type ApiRequest,
  type Context,
  createRouter,
  failed,
  normalizePaging,
  ResponseLimits,
  type Route,
  reply,
  reserved,
  route,
  routeOptionsOf,
  sendReply,
  withDeps,
} from "../access/index.ts";
import {
  type ApiHealthReport,
  apiBase,
  healthPath,
  healthReportSchema,
  noRepositories,
  pathOf,
} from "../base/index.ts";
import {
  absent,
  createInfrastructureFeature,
  type Infrastructure,
} from "./infrastructure/feature.ts";
import { cacheReports, type ReadReport } from "./infrastructure/report-cache.ts";
import { createPortal, type PortalHandler, sendJsonError } from "./portal.ts";

export type ConsolePart = "supernode" | "store";

export interface ConsoleDeps {
  readonly part: ConsolePart;
  readonly sources?: Partial<Infrastructure>;
  readonly health?: () => Promise<ApiHealthReport>;
  /**
   * Set for a store whose cluster's pages are in another process. Such a store has no sources. It has the
   * addresses of PD, or none if they are hidden.
   */
  readonly remotePd?: readonly string[];
}

/** A route that is not listed is not served, so a new one reveals nothing until it has been reviewed. */
const servedPaths: Readonly<Record<ConsolePart, readonly string[]>> = {
  supernode: [
    "/system/p2p",
    "/system/p2p/nodes",
    "/system/p2p/downloads",
    "/p2p/roll-out-supernodes",
    "/p2p/roll-outs",
    "/p2p/roll-outs/:id",
    "/p2p/roll-outs/:id/nodes",
    "/system/history/:part",
  ],
  store: [
    "/system/kv",
    "/system/kv/stores",
    "/system/kv/sites",
    "/system/kv/moves",
    "/system/kv/heat-map",
    "/system/kv/restore-times",
    "/system/history/:part",
  ],
};

/** Further requests receive 503. A browser has at most six in flight. */
export const consoleRequestsMax = 64;
/** API requests wait if they would take more of the event loop's time, since the process has other work. */
const busyMsPerSecondMax = 250;
/** A request that took longer was held up by that other work. */
const chargedMsMax = 100;
/** A client that does not read its response loses its place after this time. */
const responseMsMax = 60_000;

const healthRoute = route({
  operation: "sampanGetHealthReport",
  method: "GET",
  path: healthPath,
  access: "open",
  schema: { reply: healthReportSchema },
  async handle(_context, _request, read: ReadReport<ApiHealthReport>) {
    const report = await read();
    return report.ok
      ? reply(200, report.value)
      : failed("unavailable", "the health checks did not finish");
  },
});

/** The handler takes only GET and HEAD requests. */
export async function createConsole(
  env: Env,
  deps: ConsoleDeps,
  portalDirectory: string,
): Promise<PortalHandler> {
  const { health, part, remotePd, sources } = deps;
  const meta = { console: part, ...(remotePd && { "console-pd": remotePd.join(",") }) };
  const portal = createPortal(env, portalDirectory, meta);
  const served = (sources ? servedPaths[part] : []).map((path) => apiBase + path);
  const { routes = [] } = createInfrastructureFeature(env, {
    ...absent,
    ...sources,
    isConsole: true,
  });
  const api = await createApi(env, [
    ...routes.filter(({ method, path }) => method === "GET" && served.includes(path)),
    ...(health ? withDeps(cacheReports(env.clock, { read: health }), [healthRoute]) : []),
  ]);
  const inFlight = new Map<ServerResponse, Timer>();
  const release = (response: ServerResponse): void => {
    inFlight.get(response)?.cancel();
    inFlight.delete(response);
  };

  return (request, response) => {
    // A pipelined response that is still queued emits no event when its connection closes.
    for (const each of inFlight.keys()) if (each.req.socket.destroyed) release(each);
    if (inFlight.size >= consoleRequestsMax) {
      response.setHeader("Retry-After", "1");
      return sendJsonError(
        response,
        503,
        "UNAVAILABLE",
        "too many requests are in flight; retry later",
      );
    }
    inFlight.set(
      response,
      env.clock.timer(responseMsMax, () => request.socket.destroy()),
    );
    response.once("close", () => release(response));
    return pathOf(request).startsWith(apiBase) ? api(request, response) : portal(request, response);
  };
}

async function createApi(env: Env, routes: readonly Route[]): Promise<PortalHandler> {
  const app = createRouter(env, sendReply);
  const limits = new ResponseLimits(memoryBudget(env));
  const pace = new RateLimiter(env.clock, busyMsPerSecondMax);
  const context = contextWithoutRegistry(env);
  for (const each of routes) {
    app.route({
      ...routeOptionsOf(each),
      method: ["GET", "HEAD"],
      async handler({ headers, params, query, url }, response) {
        const request: ApiRequest = {
          identity: { type: "anonymous" },
          project: null,
          repositories: noRepositories,
          params,
          query: normalizePaging(query),
          body: undefined,
          headers,
          url,
          clientAddress: null,
          admitAgain: async () => null,
          reserve: (bytes) => limits.reserve(response.raw, bytes),
        };
        const answer = await limits.run("read", response.raw, async () => {
          const waitMs = pace.debtMs();
          if (waitMs > 0) await env.clock.sleep(Math.ceil(waitMs));
          const startedMs = env.clock.monotonic();
          const handled = each.handle(context, request).then((plain) => reserved(plain, request));
          // The time that a handler waits for PD is not charged.
          await Promise.race([handled, env.clock.sleep(0)]);
          pace.spend(Math.min(env.clock.monotonic() - startedMs, chargedMsMax));
          return handled;
        });
        return sendReply(response.header("Cache-Control", "no-store"), answer);
      },
    });
  }
  await app.ready();
  return (request, response) => app.routing(request, response);
}

function contextWithoutRegistry(env: Env): Context {
  return new Proxy({ env } as Context, {
    get(_target, name) {
      if (name !== "env")
        throw new Error(`a console has no ${String(name)}, so its routes must use only their deps`);
      return env;
    },
  });
}
