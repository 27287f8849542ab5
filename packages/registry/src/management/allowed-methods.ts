// Finds the methods of the endpoint that a URL names, for 405 responses. A Fastify route for every
// method that an endpoint lacks would triple the time that the API takes to start.

import createRouter from "find-my-way";
import type { Route } from "./route.ts";

/** Takes the options of Fastify's router, so that both read a URL the same way. */
export function createAllowedMethods(
  routes: readonly Route[],
  options: { readonly maxParamLength: number; readonly ignoreTrailingSlash: boolean },
): (url: string) => readonly string[] | null {
  const methods = new Map<string, string[]>();
  for (const { path, method } of routes) methods.set(path, [...(methods.get(path) ?? []), method]);
  const router = createRouter(options);
  for (const [path, allowed] of methods) router.on("GET", path, () => {}, allowed);
  return (url) => router.find("GET", url)?.store ?? null;
}
