// Validates a management API response against both Harbor's API spec and the route's own schema.
// The API tests check every response here, including errors.

import test from "node:test";
import { Ajv } from "ajv";
import { errorCodeOf } from "../../../base/schema/index.ts";
import type { Route } from "../route.ts";
import { type Exchange, formats, harborFileMissing, readHarborFile } from "./harbor-file.ts";
import { routes } from "./routes.ts";

const harborFile = readHarborFile();
if (harborFile === null) {
  test("responses match Harbor's Swagger file", { skip: harborFileMissing }, () => undefined);
}
const ajv = new Ajv({ strict: false, allErrors: true, formats });

interface Served {
  readonly route: Route;
  readonly pattern: RegExp;
}

/** Routes with fewer parameters come first, as in the router. */
const served: readonly Served[] = routes
  .map((route) => ({
    route,
    pattern: new RegExp(`^${route.path.replace(/:\w+/g, "[^/]+")}$`),
  }))
  .sort((a, b) => a.route.path.split(":").length - b.route.path.split(":").length);

export function answerFaults(exchange: Exchange): readonly string[] {
  const path = exchange.url.split("?", 1)[0] ?? "";
  const found = served.find(
    ({ route, pattern }) => route.method === exchange.method && pattern.test(path),
  );
  const own = found === undefined ? [] : ownFaults(found, exchange);
  // Some Sampan-only paths also match a pattern of Harbor's, and Harbor has no permanent deletion
  // and no conditional requests.
  const isHarbors =
    found?.route.operation.startsWith("sampan") !== true &&
    !exchange.url.includes("permanent=true") &&
    errorCodeOf(exchange.headers) !== "record-changed";
  return isHarbors ? [...own, ...(harborFile?.faults(exchange) ?? [])] : own;
}

/** Validates against the schema that /api/v2.0/openapi.json publishes. */
function ownFaults({ route }: Served, { status, headers, text }: Exchange): string[] {
  const isJson = headers.get("content-type")?.startsWith("application/json") === true;
  if (status >= 300 || !isJson || text === "") return [];
  if (route.schema.reply === undefined)
    return [`${route.operation} has no schema.reply, which says what it answers`];
  // Compiled on first use, because a test file needs few of them. Ajv caches the result.
  const validate = ajv.compile(route.schema.reply);
  if (validate(JSON.parse(text))) return [];
  const faults = (validate.errors ?? []).map(
    ({ instancePath, message }) => `${instancePath} ${message}`,
  );
  return [`${route.operation} answers other than its schema.reply says: ${faults.join("; ")}`];
}
