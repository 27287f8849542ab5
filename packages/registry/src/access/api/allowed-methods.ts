// Finds the methods of the endpoint that a URL names, for 405 responses. A Fastify route for every
// method that an endpoint lacks would triple the time that the API takes to start.

import createRouter from "find-my-way";
import type { Route } from "./route.ts";

interface RouterOptions {
  readonly maxParamLength: number;
  readonly ignoreTrailingSlash: boolean;
}

/** Takes the options of Fastify's router, so that both read a URL the same way. */
export function createAllowedMethods(
  routes: readonly Route[],
  options: RouterOptions,
): (url: string) => readonly string[] | null {
  // The first request builds the router, so the start does not wait for it.
  let router: ReturnType<typeof buildRouter> | undefined;
  return (url) => {
    router ??= buildRouter(routes, options);
    return router.find("GET", url)?.store ?? null;
  };
}

function buildRouter(routes: readonly Route[], options: RouterOptions) {
  const methods = new Map<string, string[]>();
  for (const { path, method } of routes) methods.getOrInsert(path, []).push(method);
  const router = createRouter(options);
  for (const [path, allowed] of methods) router.on("GET", path, () => {}, allowed);
  return router;
}
