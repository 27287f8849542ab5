import { deepEqual, ok, throws } from "node:assert/strict";
import { readdirSync, readFileSync } from "node:fs";
import test from "node:test";
import { reply, route } from "./access/api/route.ts";
import { routes } from "./access/api/testing/routes.ts";
import {
  type Endpoint,
  InvalidNameError,
  type ItemOf,
  type RequestOf,
  requestLine,
} from "./api.ts";
import { apiBase } from "./base/schema/index.ts";

test("the clients' types cover every file that declares routes", () => {
  const source = new URL("../src/", import.meta.url);
  const textOf = (path: string) => readFileSync(new URL(path, source), "utf8");
  const listed = textOf("api.ts");
  const declaring = readdirSync(source, { recursive: true, encoding: "utf8" }).filter(
    (path) => path.endsWith(".api.ts") && /\b(route|systemJobRoutes)\(\{/.test(textOf(path)),
  );
  ok(declaring.length > 50);
  const missing = declaring.filter((path) => !listed.includes(`"./${path}"`));
  deepEqual(missing, ["delivery/charts/routes.api.ts"]);
});

test("an endpoint leads to its route", () => {
  for (const { method, path } of routes.filter((each) => !each.path.startsWith("/chartrepo/"))) {
    const names = [...path.matchAll(/:(\w+)/g)].map(([, name]) => [name, name]);
    const endpoint = `${method} ${path.replace(apiBase, "")}` as Endpoint;
    const line = requestLine(endpoint, { params: Object.fromEntries(names) });
    deepEqual(line, { method, path: path.replaceAll(":", "") });
  }
});

test("a repository's name is encoded twice, and the query leaves out what is undefined", () => {
  const endpoint = "GET /projects/:project/repositories/:repository/artifacts";
  const request: RequestOf<typeof endpoint> = {
    params: { project: "a b", repository: "c/d" },
    query: { q: "tags=1", sort: undefined, page: 2 },
  };
  deepEqual(
    requestLine(endpoint, request).path,
    "/api/v2.0/projects/a%20b/repositories/c%252Fd/artifacts?q=tags%3D1&page=2",
  );
  for (const label of ["", ".", ".."]) {
    throws(() => requestLine("GET /labels/:label", { params: { label } }), InvalidNameError);
  }
});

test("the compiler compares handlers and clients with the schemas", () => {
  const renamed = { type: "object", properties: { title: { type: "string" } } } as const;
  const row = { operation: "x", path: "/x", access: "open", schema: { reply: renamed } } as const;
  route({ ...row, method: "GET", handle: async (_) => reply(200, { title: "a" }) });
  // @ts-expect-error The schema has no field `name`.
  route({ ...row, method: "GET", handle: async (_) => reply(200, { title: "a", name: "a" }) });
  // @ts-expect-error The route has no schema for a body.
  route({ ...row, method: "GET", handle: async (_, { body }) => reply(200, body.title) });
  // @ts-expect-error A route that can change something must have `audit`.
  route({ ...row, method: "POST", handle: async () => reply(200, null) });
  // @ts-expect-error A label has no field `title`.
  "title" satisfies keyof ItemOf<"GET /labels">;
});
