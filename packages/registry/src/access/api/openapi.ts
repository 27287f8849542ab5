// Generates the OpenAPI document from the route table, so that the two cannot diverge. It uses
// version 3.1, whose schemas are plain JSON Schema like those of the routes.

import { apiBase, errorsSchema } from "../../base/index.ts";
import { recordRouteOf } from "./conditions.ts";
import { type Access, type Route, reply, route } from "./route.ts";

/** The route that serves the document. `routes` returns all routes, including this one. */
export function openApiRoute(routes: () => readonly Route[]) {
  return route({
    operation: "sampanGetOpenApi",
    method: "GET",
    path: `${apiBase}/openapi.json`,
    access: "open",
    schema: { reply: { type: "object" } },
    handle: async ({ version }) => reply(200, openApiOf(routes(), version)),
  });
}

/** `version` is the product version. */
function openApiOf(routes: readonly Route[], version: string): object {
  const paths: Record<string, Record<string, object>> = {};
  for (const each of routes) {
    const path = each.path.replace(/:(\w+)/g, "{$1}").replace("*", "{file}");
    paths[path] = {
      ...paths[path],
      [each.method.toLowerCase()]: operationOf(each, recordRouteOf(each, routes)),
    };
  }
  return {
    openapi: "3.1.0",
    info: {
      title: "Sampan",
      version,
      description:
        "Operations, fields and errors follow Harbor's API v2.0. Operations whose ID starts " +
        "with `sampan` are Sampan extensions.",
    },
    paths,
    components: {
      securitySchemes: { password: { type: "http", scheme: "basic" } },
      schemas: { Errors: errorsSchema },
    },
  };
}

function operationOf(route: Route, record: Route | null): object {
  const { params, query, body, reply } = route.schema;
  const parameters = [
    ...parametersIn("path", params),
    ...parametersIn("query", query),
    ...(record === null ? [] : [ifMatchOf(record)]),
  ];
  return {
    operationId: route.operation,
    description: `Requires ${needsOf(route.access)}.`,
    security: securityOf(route.access),
    ...(parameters.length === 0 ? {} : { parameters }),
    ...(body === undefined ? {} : { requestBody: { required: true, content: json(body) } }),
    responses: {
      "2XX": {
        description: "Success.",
        ...(reply === undefined ? {} : { content: json(reply) }),
      },
      default: {
        description: "Error.",
        content: json({ $ref: "#/components/schemas/Errors" }),
      },
    },
  };
}

function ifMatchOf({ operation }: Route): object {
  const description = `The ETag of ${operation}. The request fails with 412 if it has changed.`;
  return {
    name: "If-Match",
    in: "header",
    required: false,
    description,
    schema: { type: "string" },
  };
}

function json(schema: object): object {
  return { "application/json": { schema } };
}

function parametersIn(location: "path" | "query", schema: object | undefined): object[] {
  const { properties = {}, required = [] } = (schema ?? {}) as {
    readonly properties?: Readonly<Record<string, object>>;
    readonly required?: readonly string[];
  };
  return Object.entries(properties).map(([name, of]) => ({
    name: name === "*" ? "file" : name,
    in: location,
    // A parameter with a default is optional for the client, though the handler always gets it.
    required: location === "path" || (required.includes(name) && !("default" in of)),
    schema: of,
  }));
}

/** Describes the access that a route requires. */
export function needsOf(access: Access): string {
  switch (access) {
    case "open":
      return "no login";
    case "anyone":
      return "no login; the response depends on the caller's permissions";
    case "user":
      return "a login";
  }
  if ("system" in access) return `system permission \`${access.system}\``;
  if ("project" in access) return `project permission \`${access.project}\``;
  const { ofSystem, ofProject } = access;
  if (ofSystem === undefined) return `project permission \`${ofProject}\``;
  return (
    `system permission \`${ofSystem}\`, or project permission \`${ofProject}\` for a ` +
    "project's resource"
  );
}

function securityOf(access: Access): object[] {
  if (access === "open") return [];
  return access === "anyone" ? [{}, { password: [] }] : [{ password: [] }];
}
